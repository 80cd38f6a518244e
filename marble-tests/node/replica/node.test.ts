/** The start of a node, its duties, and its own writes. */
import { asyncScheduler, EMPTY, filter, finalize, NEVER, throwError } from 'rxjs';
import { afterEach, assert, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { reducerMachine } from '../../../adapters/node/reducer/machine.js';
import { startCustomNode } from '../../../adapters/node/replica/custom-node.js';
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { ReplicaNode } from '../../../adapters/node/replica/replica-node.js';
import { reportOf } from '../../../adapters/node/replica/status-report.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import type { ReplicaClusterOptions } from '../../../adapters/tools/testing/replica-cluster.js';
import { ReplicaCluster } from './replica-cluster.js';
import { diagram } from '../../../adapters/tools/testing/diagrams.js';
import { outcomeOf } from '../../stepped-time.js';

const counter = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
};
const single = { ...counter, id: 'a', initialVoters: ['a'], network: () => EMPTY };
const stale = { consistency: 'stale' } as const;

async function three(options: Partial<ReplicaClusterOptions<number, number, number>> = {}) {
  const cluster = new ReplicaCluster({ ...counter, ...options });
  await cluster.leader();
  return cluster;
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('the error of a duty ends the node and the other duties', async () => {
  const [onEnd, fault] = [vi.fn(), new Error('a fault')];
  const node = startCustomNode({
    ...single,
    machine: reducerMachine(single),
    store: () => memoryStore(),
    duties: [() => NEVER.pipe(finalize(onEnd)), () => throwError(() => fault)],
  });
  expect(await outcomeOf(node.ended)).toBe(fault);
  expect(onEnd).toHaveBeenCalledOnce();
});

describe('a node without extensions, as in a room,', () => {
  const start = () =>
    startCustomNode({
      ...single,
      machine: reducerMachine(single),
      store: () => memoryStore(),
      duties: [],
    });

  it.each<NodeRequest>([
    { type: 'add', id: 'b', address: 'b:1' },
    { type: 'remove', id: 'b' },
    { type: 'changeVoters', voters: ['a'] },
    { type: 'transfer', to: 'a' },
    { type: 'barrier', id: 'b' },
  ])('refuses the request $type, and still leads', async (request) => {
    const { node } = start();
    await outcomeOf(node.answer({ type: 'readIndex' }, false));
    const answer = await outcomeOf(node.answer(request, true));
    expect(answer).toMatchObject({
      type: 'changeRefused',
      text: expect.stringContaining('a room takes no requests') as string,
    });
    expect(node.status()).toMatchObject({ role: 'leader', voters: ['a'], nonVoters: [] });
    node.stop();
  });

  it('answers no watch, and keeps no commands for one', () => {
    const { node } = start();
    expect(node.watch({ type: 'watch', after: null }, new AbortController().signal)).toBe(null);
    expect(() => node.recent).toThrow('this node keeps no recent commands');
    node.stop();
  });
});

describe('the start', () => {
  it('reports its failure, and shows no state', async () => {
    const [onWarning, next, fault] = [vi.fn(), vi.fn(), new Error('no disk')];
    const node = customReplica({ ...single, onWarning, store: Promise.reject(fault) });
    node.state$.subscribe({ next, error: () => undefined });
    expect(await outcomeOf(node.read(Number, stale))).toMatchObject({ cause: fault });
    expect(await outcomeOf(node.started)).toBe(fault);
    expect(onWarning).toHaveBeenCalledExactlyOnceWith('a has ended: no disk');
    expect(next).not.toHaveBeenCalled();
  });

  it('waits for a leader if the store does not know what is committed', async () => {
    const cluster = await three();
    await outcomeOf(cluster.node('c').dispatch(42));
    await outcomeOf(cluster.node('c').stop());
    Object.assign(cluster.disks.get('c') ?? {}, { commitIndex: 0 });
    cluster.cut$.next(['c']);
    const c = cluster.start('c');
    const states: number[] = [];
    c.state$.subscribe((sum) => states.push(sum));
    expect(String(await outcomeOf(c.read(Number, stale)))).toContain('has not loaded its state');
    cluster.cut$.next([]);
    await outcomeOf(c.started);
    expect(states).toEqual([42]);
  });

  it.each([
    [[], ['until a leader adds it']],
    [
      ['a', 'd'],
      ['changeVoters', 'd waits for a'],
    ],
  ])('of a non-member with voters %j says so', async (initialVoters, texts) => {
    const onWarning = vi.fn();
    const d = (await three()).start('d', { onWarning, initialVoters, network: () => EMPTY });
    expect(String(await outcomeOf(d.dispatch(1)))).toContain('NotLeader: d is not a member');
    expect(onWarning.mock.calls).toEqual(
      texts.map((text): unknown => [expect.stringContaining(text)]),
    );
  });
});

describe('dispatch on a follower', () => {
  it.each([{}, { requestId: 'own' }])(
    'resolves when its state has the command: %j',
    async (how) => {
      const c = (await three({ writeMs: { c: 40 } })).node('c');
      expect(await outcomeOf(c.dispatch(7, how).then(() => c.state))).toBe(7);
    },
  );

  it('does not wait for the next heartbeat', () => {
    vi.useRealTimers();
    expect(
      diagram(({ expectObservable }) => {
        const { node } = new ReplicaCluster({ ...counter, scheduler: asyncScheduler });
        expectObservable(node('b').dispatch$(7)).toBe('400ms (r|)', { r: 7 });
      }),
    ).not.toThrow();
  });

  it('asks the leader for an index if the session table has dropped the id', async () => {
    const spy = vi.spyOn(ReplicatedState.prototype, 'hasApplied').mockReturnValue(false);
    onTestFinished(() => spy.mockRestore());
    const c = (await three({ writeMs: { c: 600 } })).node('c');
    expect(await outcomeOf(c.dispatch(7).then(() => c.state))).toBe(7);
  });

  it('says that the command is committed if the node stays behind', async () => {
    let isCut = false;
    const cluster = await three({ link: (_, to) => filter(() => !isCut || to !== 'c') });
    isCut = true;
    expect(String(await outcomeOf(cluster.node('c').dispatch(7)))).toContain(
      'committed, but c is behind',
    );
  });
});

it('reports the end of the log and the progress of the followers', async () => {
  const cluster = await three();
  for (let left = 30; left > 0; left -= 1) await outcomeOf(cluster.node('a').dispatch(1));
  const [a, b] = cluster.all.map(({ requests }) => requests);
  assert(a instanceof ReplicaNode && b instanceof ReplicaNode);
  const index = await outcomeOf(a.answer({ type: 'snapshot' }, false).then(() => a.appliedIndex));
  const { log, peers } = a.inspect(reportOf);
  expect(log).toMatchObject({ last: { index }, snapshot: index, entries: { length: 24 } });
  expect(log?.entries.at(-1)).toMatchObject({ index, type: 'command' });
  expect(peers).toMatchObject(['b', 'c'].map((id) => ({ id, matchIndex: index })));
  expect(b.inspect(reportOf).peers).toEqual([]);
});
