/** The refusal of older members, in memory. `releases/older-member.test.ts` runs real ones. */
import { readFileSync } from 'node:fs';
import { asyncScheduler, merge, Subject, tap, ignoreElements } from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { checkFormat } from '../../../adapters/node/replica/duties/newcomer.js';
import { isOlder, release } from '../../../adapters/node/replica/formats.js';
import type { NodeStatus } from '../../../adapters/node/replica/node-status.js';
import { OlderMembers } from '../../../adapters/node/replica/older-members.js';
import { StatusTracker } from '../../../adapters/node/replica/status.js';
import { reply } from '../../../adapters/tools/testing/alphabet.js';
import type { NetworkAction } from '../../../lib/action.js';
import { clusterOf, noCluster } from '../../../lib/cluster-config.js';
import type { NetworkInput } from '../../../lib/input.js';

const of07 = { pid: 1, logFormat: 5 };
const of08 = { ...of07, timesDeposed: 0 };
const config = clusterOf(['a', 'b', 'c']);
const statusOf = (id: string, fields: object): NodeStatus => ({ id, ...fields }) as NodeStatus;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The node a. The other nodes answer with these fields, or not at all. */
function start(statuses: Record<string, object>, members = config) {
  const tracker = new StatusTracker('a');
  tracker.onAction({ type: 'configChanged', config: members, index: 1 });
  const [onRefused, onEnd] = [vi.fn(), vi.fn()];
  const askStatus = vi.fn(async (id: string) => (statuses[id] ? statusOf(id, statuses[id]) : null));
  const older = new OlderMembers({ tracker, askStatus, onRefused });
  const lineage = { incarnation: 0, history: null };
  const handshake = older.handshake({ own: () => lineage, checkOf: () => () => null });
  const [action$, input$] = [new Subject<NetworkAction>(), new Subject<NetworkInput>()];
  const passed: unknown[] = [];
  const network = older.around((sent$) =>
    merge(
      input$,
      sent$.pipe(
        tap(({ to }) => passed.push(to)),
        ignoreElements(),
      ),
    ),
  );
  const running = merge(older.duty({ scheduler: asyncScheduler }), network(action$)).subscribe({
    next: () => passed.push('received'),
    error: (error: unknown) => void onEnd(error),
  });
  onTestFinished(() => running.unsubscribe());
  return {
    older,
    tracker,
    askStatus,
    onRefused,
    onEnd,
    connect: (id: string, isNew = false) =>
      handshake.checkOf(id, isNew ? handshake.own() : lineage)(),
    /** What passes of a message from c, one to c, and one to b and c. */
    exchange: (): unknown[] => {
      const message = reply('c', 1);
      input$.next({ type: 'received', message });
      action$.next({ type: 'sendMessage', to: 'c', message });
      action$.next({ type: 'broadcastMessage', to: ['b', 'c'], message });
      return passed.splice(0);
    },
  };
}

const everything = ['received', 'c', ['b', 'c']];

it('the release in the status is that of the package', () => {
  const text = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8');
  expect((JSON.parse(text) as { version: string }).version.split('.', 2).join('.')).toBe(release);
});

it.each([
  ['0.7 with a port', of07, true],
  ['0.8 with a port', of08, false],
  ['0.7 or 0.8 without a port', { pid: 0 }, false],
  ['a release with a number', { pid: 1, release: '0.10' }, false],
])('the status of %s is told by its fields', (_, status, expected) => {
  expect(isOlder(status)).toBe(expected);
});

it('an older member is reported once, and gets and sends nothing until it is upgraded', async () => {
  const statuses = { c: of07 };
  const node = start(statuses);
  node.connect('c');
  expect(node.exchange()).not.toContain('received');
  await vi.advanceTimersByTimeAsync(10_000);
  node.connect('c');
  await vi.advanceTimersByTimeAsync(0);
  expect(node.exchange()).toEqual([['b']]);
  expect(node.onRefused.mock.calls).toEqual([['c']]);
  expect(node.onEnd).not.toHaveBeenCalled();
  statuses.c = of08;
  await vi.advanceTimersByTimeAsync(2000);
  expect(node.exchange()).toEqual(everything);
  expect(node.older.notice).toBeUndefined();
});

it.each([
  ['this release', true, 0],
  ['0.8', false, 1],
])('a member of %s takes part, and is asked as seldom as possible', async (_, isNew, questions) => {
  const node = start({ c: of08 });
  node.connect('c', isNew);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(node.exchange()).toEqual(everything);
  expect(node.askStatus).toHaveBeenCalledTimes(questions);
});

it('a new connection of the leader delays none of its messages', () => {
  const node = start({ c: of08 });
  node.tracker.leader$.next('c');
  node.connect('c');
  expect(node.exchange()).toEqual(everything);
});

it('a member whose status does not arrive takes part, and is asked again', async () => {
  const statuses: Record<string, object> = {};
  const node = start(statuses);
  node.connect('c');
  await vi.advanceTimersByTimeAsync(0);
  expect(node.exchange()).toEqual(everything);
  statuses['c'] = of07;
  await vi.advanceTimersByTimeAsync(2000);
  expect(node.exchange()).toEqual([['b']]);
});

it('the notice ends when the older node is stopped and removed', async () => {
  const node = start({});
  node.older.onStatus(statusOf('c', of07));
  await vi.advanceTimersByTimeAsync(2000);
  expect(node.older.notice).toMatch(/^refuses c: /);
  node.tracker.onAction({ type: 'configChanged', config: clusterOf(['a', 'b']), index: 2 });
  await vi.advanceTimersByTimeAsync(2000);
  expect(node.older.notice).toBeUndefined();
});

it.each([
  ['ends if it has had no leader', null, config, 1],
  ['runs on if it has had a leader', 'a', config, 0],
  ['runs on while it waits to be added', null, noCluster, 0],
])('beside two older members, a node %s', async (_, leader, members, endings) => {
  const node = start({ b: of07, c: of07 }, members);
  node.tracker.leader$.next(leader);
  node.tracker.leader$.next(null);
  for (const id of ['b', 'c']) node.connect(id);
  await vi.advanceTimersByTimeAsync(0);
  expect(node.onEnd).toHaveBeenCalledTimes(endings);
});

it('a node that joins starts only if a newer node answers', () => {
  const { older } = start({}, noCluster);
  older.onStatus(statusOf('c', of07));
  expect(() => older.check(noCluster, ['c'])).toThrow('a refuses c: ');
  expect(() => older.check(noCluster, ['b', 'c'])).not.toThrow();
});

it('a leader adds a node of 0.8, but no older one', () => {
  expect(() => checkFormat(statusOf('d', of07), 5)).toThrow('the leader refuses d: ');
  expect(() => checkFormat(statusOf('d', of08), 5)).not.toThrow();
});
