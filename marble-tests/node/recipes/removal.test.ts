/** Names leave the state of recipes, and late commands for them do no harm. */
import { lastValueFrom, of, toArray } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CommandFailed, NotApplied } from '../../../adapters/errors.js';
import * as recipes from '../../../adapters/node/recipes/index.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

const { jobs, liveSettings, rateLease, rates, removeJob, runOnce, settings } = recipes;
const parts = { jobs, rates, settings };
const start = () => new ReplicaCluster({ ...recipes.slices(parts) });
let cluster: ReturnType<typeof start>;

beforeEach(async () => {
  vi.useFakeTimers();
  cluster = start();
  await cluster.leader();
});
afterEach(async () => {
  await cluster.stop();
  vi.useRealTimers();
});

const at = <N extends keyof typeof parts>(id: string, name: N) =>
  recipes.slice(cluster.node(id), parts, name);
const namesIn = (name: keyof typeof parts) =>
  Object.keys(at('a', name).state).filter((each) => !each.startsWith('rxraft:'));
const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const take = (key: string, windowMs: number, id = 'a') =>
  outcomeOf(rateLease(at(id, 'rates'), { key, limit: 1, windowMs })());
const request = { key: 'k', window: 0, ageMs: 0, want: 1, limit: 1, windowMs: 5000 };
const position = { term: 1, index: 1, offset: 0 };
const dayMs = 86_400_000;

/** Restarts all nodes, with a clock that has moved on by `ms`. */
async function outage(ms: number): Promise<void> {
  await cluster.stop();
  vi.setSystemTime(Date.now() + ms);
  for (const id of cluster.ids) cluster.start(id);
  await cluster.leader();
  await advance(500);
}

it('only ended windows leave the state, also those of an earlier process', async () => {
  await take('first', 100);
  await advance(4000);
  for (const [key, ms] of Object.entries({ none: 0, short: 5000, long: dayMs, endless: Infinity }))
    await take(key, ms);
  await outage(0);
  await take('long', dayMs, 'b');
  await advance(70_000);
  expect(namesIn('rates')).toEqual(['long', 'endless']);
});

it('removes windows whose keys do not fit into one command', async () => {
  for (const letter of 'abcdef') expect(await take(letter.repeat(500_000), 100)).toBe(true);
  await advance(70_000);
  expect(namesIn('rates').length).toBe(0);
});

it('repeated commands of a removed window leave its successor alone', async () => {
  const node = at('a', 'rates');
  const dispatch = vi.fn(node.dispatch);
  const isAllowed = rateLease(Object.assign(node, { dispatch }), request);
  await outcomeOf(isAllowed());
  await advance(70_000);
  expect(namesIn('rates')).toEqual([]);
  const stale = [
    ...dispatch.mock.calls.map(([each]) => each),
    { ...request, window: 1, ageMs: 9e9 },
  ];
  expect(await outcomeOf(isAllowed())).toBe(true);
  for (const command of stale)
    expect(await outcomeOf(node.dispatch(command))).toMatchObject({ granted: 0 });
  expect(await outcomeOf(isAllowed())).toBe(false);
});

it('a window of unknown length stays until the program names its key', async () => {
  const yearly = { ...request, window: 1, ageMs: 100 * dayMs, windowMs: 365 * dayMs };
  for (const key of ['k', 'k', 'ended', 'ended'])
    await outcomeOf(at('a', 'rates').dispatch({ ...yearly, key }));
  rateLease(at('a', 'rates'), { key: 'ended', limit: 1, windowMs: dayMs });
  await advance(5000);
  expect(namesIn('rates')).toEqual(['k']);
  expect(await take('k', yearly.windowMs)).toBe(false);
});

it('a program that wraps the commands gets whole requests, and each lease by its key', async () => {
  const node = at('a', 'rates');
  const dispatch = vi.fn(node.dispatch);
  const isAllowed = rateLease({ ...node, dispatch }, request);
  await outcomeOf(isAllowed());
  await advance(70_000);
  await outcomeOf(isAllowed());
  const commands = dispatch.mock.calls.map(([each]) => each);
  const typesOf = (command: object) =>
    Object.fromEntries(Object.entries(command).map(([name, value]) => [name, typeof value]));
  for (const command of commands) expect(typesOf(command)).toMatchObject(typesOf(request));
  expect(commands.filter(({ want }) => want > 0).map(({ key }) => key)).toEqual(['k', 'k']);
});

it('with many windows, commands take turns, and those that wait too long are refused', async () => {
  const keys = Array.from({ length: 5000 }, (_, n) => `k${n}`);
  const state = Object.fromEntries(keys.map((key) => [key, { window: 1, ageMs: 0, leased: 0 }]));
  const pending = { now: 0, most: 0 };
  const dispatch = async () => {
    pending.most = Math.max(pending.most, (pending.now += 1));
    await new Promise((resolve) => setTimeout(resolve, 3000));
    pending.now -= 1;
    return { window: 1, granted: 1 };
  };
  const node = { ...at('a', 'rates'), state$: of(state), dispatch };
  const call = (key: string) =>
    rateLease(node, { key, limit: 1, windowMs: 60_000 })().catch((error: unknown) => error);
  const outcomes = Promise.all(keys.slice(0, 20).map(call));
  await advance(15_000);
  expect(pending.most).toBe(2);
  expect((await outcomes).slice(7, 9)).toEqual([true, expect.any(NotApplied)]);
  expect(await outcomeOf(call('k99'))).toBe(true);
});

it.each([
  [1, true],
  [0.9, false],
  [-5, false],
])('after an outage of %d windows, a permit is granted: %s', async (windows, isGranted) => {
  await take('first', dayMs);
  await advance(4000);
  await take('k', dayMs);
  await outage(windows * dayMs);
  expect(await take('k', dayMs)).toBe(isGranted);
  await advance(1500);
  expect(await take('first', dayMs, 'b')).toBe(isGranted);
});

it('a clock that jumps on a running node, or differs on another one, ends no window', async () => {
  await take('k', dayMs);
  await advance(4000);
  vi.setSystemTime(Date.now() + 2 * dayMs);
  await advance(2000);
  expect([await take('k', dayMs), await take('k', dayMs, 'b')]).toEqual([false, false]);
});

it.each([false, true])(
  'a removed job repeats no firing, at least once: %s',
  async (atLeastOnce) => {
    const node = at((await cluster.leader()).id, 'jobs');
    const run = (firing: number) =>
      outcomeOf(
        lastValueFrom(
          runOnce(node, 'j', of(firing), (n) => of(n), { atLeastOnce }).pipe(toArray()),
        ),
      );
    await run(5);
    expect(await outcomeOf(removeJob(at('a', 'jobs'), 'j'))).toBe(true);
    expect(namesIn('jobs')).toEqual([]);
    expect([await run(5), await run(9)]).toEqual([[], [9]]);
    expect(await outcomeOf(node.dispatch({ job: 'j', firing: 5 }))).toBe(false);
  },
);

it('keeps the marks of 1,000 removed jobs', () => {
  const removed = Array.from({ length: 1000 }, (_, n) => [`rxraft:removed:${n}`, [1]] as const);
  const before = { ...Object.fromEntries(removed), j: [1] };
  const { state } = jobs.reducer(before, { job: null, remove: 'j' } as never, position);
  expect(Object.keys(state)).toEqual([
    ...removed.slice(1).map(([name]) => name),
    'rxraft:removed:j',
  ]);
});

it('a removed setting has its default, and never an earlier version again', async () => {
  const live = liveSettings(at('a', 'settings'), { size: 1 });
  await outcomeOf(live.set('size', 2));
  const values: number[] = [];
  live.value$('size').subscribe((value) => values.push(value));
  await outcomeOf(live.remove('size'));
  expect(namesIn('settings')).toEqual([]);
  expect(await outcomeOf(live.set('size', 3, 0))).toBe(2);
  expect(await outcomeOf(live.set('size', 4, 1))).toBeInstanceOf(recipes.SettingChanged);
  expect(await outcomeOf(live.remove('size', 1))).toBeInstanceOf(recipes.SettingChanged);
  expect(values).toEqual([2, 1, 3]);
});

it('refuses the first removal while a member is silent', async () => {
  const [silent, other] = await cluster.followers();
  cluster.cut$.next([silent.id]);
  expect(await outcomeOf(removeJob(at(other.id, 'jobs'), 'j'))).toBeInstanceOf(NotApplied);
});

it.each([
  ['jobs', [1], (job: string) => ({ job, firing: 2 })],
  ['settings', { value: 1, version: 1 }, (name: string) => ({ name, value: 2, version: null })],
  [
    'rates',
    { window: 1, ageMs: 0, leased: 0, windowMs: 9 },
    (key: string) => ({ ...request, key }),
  ],
] as const)('%s refuses only new names at its limit', (name, entry, commandFor) => {
  const limit = 100_000;
  const names = [...Array(limit).keys(), 'rxraft:removed'];
  const state = Object.fromEntries(names.map((each) => [each, entry]));
  const apply = (key: string) => () =>
    parts[name].reducer(state as never, commandFor(key) as never, position);
  expect(apply('7')).not.toThrow();
  expect(apply('new')).toThrow(`${limit} names`);
});

it.each([false, true])('reports a refused job, at least once: %s', async (atLeastOnce) => {
  const node = at((await cluster.leader()).id, 'jobs');
  const onError = vi.fn();
  runOnce(node, '__proto__', of(1), (n) => of(n), { atLeastOnce, onError }).subscribe();
  await advance(500);
  expect(onError.mock.calls).toEqual([[expect.any(CommandFailed), 1]]);
});
