/** Nodes whose states differ, although they have applied the same log. */
import { asyncScheduler, BehaviorSubject, firstValueFrom, lastValueFrom, NEVER, of } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { compareStates } from '../../../adapters/node/replica/duties/state-checks.js';
import { outcomeOf, pass } from '../../stepped-time.js';
import { ReplicaCluster } from './replica-cluster.js';

type Sum = (sum: number, by: number) => { readonly state: number; readonly result: number };
const add: Sum = (sum, by) => ({ state: sum + by, result: sum + by });
const addMore: Sum = (sum, by) => ({ state: sum + by + 1, result: sum + by });

let cluster: ReplicaCluster<number, number, number>;
const warnings: string[] = [];

beforeEach(() => {
  vi.useFakeTimers();
  warnings.length = 0;
  const onWarning = (text: string): void => void warnings.push(text);
  cluster = new ReplicaCluster<number, number, number>({
    reducer: add,
    initialState: 0,
    onWarning,
  });
});
afterEach(async () => {
  await cluster.stop();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

async function restart(id: string, reducer: Sum): Promise<void> {
  await outcomeOf(cluster.node(id).stop());
  cluster.start(id, { reducer });
}

/** The first check of a leadership is over. */
const passCheck = (): Promise<unknown> => pass(70_000);

it('a node with another state than the majority ends, and says where', async () => {
  await restart('b', addMore);
  await outcomeOf(cluster.node('a').dispatch(5));
  const ended = outcomeOf(lastValueFrom(cluster.node('b').status$));
  await passCheck();
  const text = expect.stringMatching(/another state at log entry \d+: .*an empty store$/) as string;
  expect(await ended).toMatchObject({ name: 'StateDiffers', message: text });
  expect(await outcomeOf(cluster.node('a').dispatch(5))).toBe(10);
  expect(warnings).toEqual([expect.stringContaining('b has ended')]);
});

it('a node that applies an old log with another reducer ends soon after its start', async () => {
  await outcomeOf(cluster.node('a').dispatch(5));
  await passCheck();
  await outcomeOf(cluster.node('c').stop());
  cluster.start('c', { reducer: addMore, allowReplayDifferences: true });
  const ended = outcomeOf(lastValueFrom(cluster.node('c').status$));
  expect(await ended).toMatchObject({ name: 'StateDiffers' });
});

it('a node with another state also ends if the deciding checksum comes six minutes late', async () => {
  await cluster.leader();
  await outcomeOf(cluster.node('c').stop());
  await restart('b', addMore);
  await outcomeOf(cluster.node('a').dispatch(5));
  const error = vi.fn();
  cluster.node('b').status$.subscribe({ error });
  await pass(360_000);
  expect(error).not.toHaveBeenCalled();
  cluster.start('c');
  await pass(20_000);
  expect(error.mock.lastCall?.[0]).toMatchObject({ name: 'StateDiffers' });
});

it('a checksum pauses while someone waits for a snapshot', async () => {
  const isSnapshotAwaited$ = new BehaviorSubject(false);
  let steps = 0;
  function* checksums() {
    while (steps < 5) {
      if (++steps === 2) isSnapshotAwaited$.next(true);
      yield steps;
    }
  }
  const onChecksum = vi.fn();
  const config = { voters: ['a'], newVoters: [], nonVoters: [] };
  compareStates({
    isSnapshotAwaited$,
    machine: { checksums, fingerprint: () => null, replay: { passed$: of(true) } },
    scheduler: asyncScheduler,
    tracker: { current: { id: 'a', config }, whileLeader: () => NEVER },
    report: { onChecksum },
    replicated: { check$: of(7) },
  } as never).subscribe();
  await pass(100);
  expect([steps, onChecksum.mock.calls]).toEqual([2, [[null]]]);
  isSnapshotAwaited$.next(false);
  await pass(100);
  expect(onChecksum).toHaveBeenLastCalledWith({ index: 7, checksum: 5 });
});

it('nodes that all differ go on, and warn', async () => {
  await restart('b', addMore);
  await restart('c', (sum, by) => ({ state: sum + by * 2, result: sum }));
  await outcomeOf(cluster.node('a').dispatch(5));
  await passCheck();
  expect(warnings).toHaveLength(3);
  expect(warnings[0]).toMatch(/^the nodes have different states at log entry \d+/);
  await outcomeOf(cluster.node('a').dispatch(5));
});

it('equal states are no reason to end, nor are those with a NaN, whose bytes can differ', async () => {
  await restart('b', (sum, by) => ({ state: -(sum + by), result: sum + by }));
  for (const by of [NaN, 1]) {
    expect(await outcomeOf(cluster.node('a').dispatch(by))).toBe(NaN);
    await passCheck();
  }
  for (const id of cluster.ids) {
    expect(await outcomeOf(cluster.node(id).read((sum) => sum))).toBe(NaN);
  }
  expect(warnings).toEqual([]);
});

it('a node with another state ends, also if the others have a NaN', async () => {
  await restart('b', (sum, by) => ({ state: 1, result: sum + by }));
  await outcomeOf(cluster.node('a').dispatch(NaN));
  const ended = outcomeOf(lastValueFrom(cluster.node('b').status$));
  await passCheck();
  expect(await ended).toMatchObject({ name: 'StateDiffers' });
});

it('a state that can not be saved is reported once, with its path, and in the status', async () => {
  class Order {
    id = 7;
  }
  const reducer = () => ({ state: { orders: new Map([[7, new Order()]]) }, result: 0 });
  await outcomeOf(cluster.node('a').stop());
  cluster.start('a', { reducer: reducer as unknown as Sum, snapshotEvery: { entries: 1 } });
  await cluster.leader();
  for (const by of [1, 2, 3]) await outcomeOf(cluster.node('a').dispatch(by));
  await pass(100);
  const fault = /an instance of Order .*at state\.orders\.get\(7\)/;
  expect(warnings.filter((text) => text.includes('log grows'))).toEqual([
    expect.stringMatching(fault),
  ]);
  expect((await firstValueFrom(cluster.node('a').status$)).snapshotFault).toMatch(fault);
});

it('a state that can not be encoded gives a warning, and ends no node', async () => {
  const cut = (_: unknown, length: number) => ({ state: '\u{1f600}'.slice(0, length), result: 0 });
  for (const id of cluster.ids) await restart(id, cut as unknown as Sum);
  await outcomeOf(cluster.node('a').dispatch(1));
  await passCheck();
  expect(warnings).toEqual(Array(3).fill(expect.stringContaining('a lone surrogate')));
  // The log still has the check.
  for (const id of cluster.ids) await restart(id, cut as unknown as Sum);
  await passCheck();
  for (const id of cluster.ids) expect(await outcomeOf(cluster.node(id).dispatch(2))).toBe(0);
});

it('there is a check each hour if there are new entries', async () => {
  await cluster.stop();
  const slow = { electionTimeoutMs: { minimum: 100_000, jitter: 1000 }, heartbeatMs: 30_000 };
  cluster = new ReplicaCluster({ reducer: add, initialState: 0, timeoutMs: 200_000, ...slow });
  const checkedIndex = async (): Promise<number> => {
    const answer = await cluster.node('b').requests.answer({ type: 'status' }, false);
    return answer.type === 'status' ? (answer.status.state?.index ?? 0) : 0;
  };
  await pass(200_000);
  const first = await checkedIndex();
  expect(first).toBeGreaterThan(0);
  await pass(3_700_000);
  expect(await checkedIndex()).toBe(first);
  void cluster.node('a').dispatch(5);
  await pass(3_700_000);
  expect(await checkedIndex()).toBeGreaterThan(first + 1);
});
