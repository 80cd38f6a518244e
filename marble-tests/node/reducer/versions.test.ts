/** A reducer that changes while the cluster runs: every entry keeps the version of its place. */
import { filter, firstValueFrom, lastValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  CommandFailed,
  ReducerVersionError,
} from '../../../adapters/node/reducer/custom-replica.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { outcomeOf } from '../../stepped-time.js';

type Sum = number | { readonly sum: number; readonly bonus: number };
type Command = number | 'double';

const first = {
  initialState: 0,
  reducer: (sum: number, by: Command) => {
    if (by === 'double') throw new Error('no such command');
    return { state: sum + by, result: sum + by };
  },
};
/** It adds a bonus, knows one more command, and has another state. */
const second = {
  version: 2,
  previous: first,
  initialState: { sum: 0, bonus: 0 },
  migrate: (sum: number) => ({ sum, bonus: 0 }),
  reducer: ({ sum, bonus }: { readonly sum: number; readonly bonus: number }, by: Command) => {
    const added = by === 'double' ? sum : by + 1;
    return { state: { sum: sum + added, bonus: bonus + 1 }, result: sum + added };
  },
};
/** The nodes of a test have programs of several types. */
type Program = ConstructorParameters<typeof ReplicaCluster<Sum, Command, number>>[0];
const [v1, v2] = [first, second] as unknown as [Program, Program];

let cluster: ReplicaCluster<Sum, Command, number>;

beforeEach(() => {
  vi.useFakeTimers();
  cluster = new ReplicaCluster<Sum, Command, number>({ ...v1 });
});
afterEach(async () => {
  await cluster.stop();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

async function restart(id: string, program: Program): Promise<void> {
  await outcomeOf(cluster.node(id).stop());
  cluster.start(id, program);
  await cluster.leader();
}

async function statesAfter(ms: number): Promise<Sum[]> {
  await vi.advanceTimersByTimeAsync(ms);
  return cluster.all.map((node) => node.state);
}

const versionOf = async (id: string): Promise<number> =>
  (await firstValueFrom(cluster.node(id).status$)).version;

describe('a new version of the reducer', () => {
  it('is active when all members can run it, at one place of the log', async () => {
    await cluster.leader();
    const add = (id: string): Promise<number | Error> => outcomeOf(cluster.node(id).dispatch(10));
    expect(await add('b')).toBe(10);
    for (const [id, sum] of [
      ['a', 20],
      ['c', 30],
    ] as const) {
      await restart(id, v2);
      expect(await versionOf(id)).toBe(1);
      expect(await add(id)).toBe(sum);
      // A command that only the new version knows has no effect on any node.
      expect(await outcomeOf(cluster.node(id).dispatch('double'))).toBeInstanceOf(CommandFailed);
    }
    await restart('b', v2);
    expect(await statesAfter(2500)).toEqual(Array(3).fill({ sum: 30, bonus: 0 }));
    expect(await versionOf('a')).toBe(2);
    expect(await add('b')).toBe(41);
    expect(await outcomeOf(cluster.node('b').dispatch('double'))).toBe(82);
    // All entries are applied again: the first ones by version 1.
    for (const id of cluster.ids) await restart(id, v2);
    expect(await statesAfter(500)).toEqual(Array(3).fill({ sum: 82, bonus: 2 }));
  });

  it('shows its program the state in the new form before', async () => {
    await outcomeOf(cluster.node('a').dispatch(5));
    await restart('a', v2);
    const node = cluster.node('a');
    const state$ = node.state$.pipe(filter((state) => typeof state === 'object' && state.sum > 0));
    expect(await outcomeOf(firstValueFrom(state$))).toEqual({ sum: 5, bonus: 0 });
    expect(await outcomeOf(node.read((state) => state))).toEqual({ sum: 5, bonus: 0 });
    expect(await outcomeOf(firstValueFrom(node.select('sum')))).toBe(5);
  });

  it('does not take a log that a snapshot has replaced for a new one', async () => {
    const onWarning = vi.fn();
    await outcomeOf(cluster.node('a').dispatch(5));
    await outcomeOf(cluster.node('a').requests.answer({ type: 'snapshot' }, false));
    await restart('a', { ...v2, onWarning });
    await outcomeOf(cluster.node('a').requests.answer({ type: 'transfer', to: 'a' }, false));
    expect((await cluster.leader()).id).toBe('a');
    expect(await outcomeOf(cluster.node('a').dispatch(5))).toBe(10);
    expect(onWarning).not.toHaveBeenCalled();
  });

  it('can be rolled back until it is active', async () => {
    await outcomeOf(cluster.node('a').dispatch(5));
    for (const id of ['a', 'b']) await restart(id, v2);
    await vi.advanceTimersByTimeAsync(3000);
    for (const id of ['a', 'b']) await restart(id, v1);
    expect(await outcomeOf(cluster.node('a').dispatch(5))).toBe(10);
    expect(await statesAfter(500)).toEqual([10, 10, 10]);
  });

  it('does not come while migrate throws, and the status says why', async () => {
    const migrate = (sum: number) => {
      if (sum > 0) throw new Error('too much');
      return { sum, bonus: 0 };
    };
    await outcomeOf(cluster.node('a').dispatch(5));
    for (const id of cluster.ids) await restart(id, { ...v2, migrate });
    await vi.advanceTimersByTimeAsync(3000);
    expect(await versionOf('a')).toBe(1);
    const leader = await cluster.leader();
    const answer = await leader.requests.answer({ type: 'status' }, false);
    expect(answer).toMatchObject({
      status: { reducer: { version: 1, newest: 2, fault: 'migrate of version 2 threw: too much' } },
    });
  });
});

describe('a node that lacks the active version', () => {
  it.each([
    ['an entry', Infinity],
    ['a snapshot', 3],
  ])('ends at %s, at each start, and then goes on with the right program', async (_, entries) => {
    const snapshotEvery = { entries };
    for (const id of cluster.ids) await restart(id, { ...v2, snapshotEvery });
    await vi.advanceTimersByTimeAsync(2500);
    for (let i = 0; i < 9; i += 1) await outcomeOf(cluster.node('a').dispatch(1));
    await outcomeOf(cluster.node('b').stop());
    for (let start = 0; start < 2; start += 1) {
      const node = cluster.start('b', { ...v1, snapshotEvery });
      const ended = outcomeOf(lastValueFrom(node.status$));
      expect(await ended).toMatchObject({ name: 'ReducerVersionError', version: 2 });
      expect(await outcomeOf(node.stop())).toBeInstanceOf(ReducerVersionError);
    }
    expect(await outcomeOf(cluster.node('c').dispatch(1))).toBe(20);
    await restart('b', { ...v2, snapshotEvery });
    expect(await statesAfter(500)).toEqual(Array(3).fill({ sum: 20, bonus: 10 }));
  });
});

it('a node whose migrate throws at the switch ends, and no other', async () => {
  const migrate = (sum: number) => {
    if (sum > 0) throw new Error('a bug');
    return { sum, bonus: 0 };
  };
  await outcomeOf(cluster.node('a').dispatch(5));
  for (const id of ['a', 'b']) await restart(id, v2);
  await outcomeOf(cluster.node('c').stop());
  const node = cluster.start('c', { ...v2, migrate });
  expect(await outcomeOf(lastValueFrom(node.status$))).toMatchObject({
    name: 'ReducerVersionError',
    message: 'migrate of version 2 threw: a bug',
  });
  expect(await outcomeOf(cluster.node('a').dispatch(1))).toBe(7);
});

describe('a program without the first version', () => {
  const only: Program = { ...v2, previous: undefined as never };

  it('starts a new cluster with its own', async () => {
    await cluster.stop();
    cluster = new ReplicaCluster<Sum, Command, number>({ ...only });
    expect(await outcomeOf(cluster.node('a').dispatch(1))).toBe(2);
    expect(await statesAfter(500)).toEqual(Array(3).fill({ sum: 2, bonus: 1 }));
    // Another one that has both versions reaches the same state.
    await restart('a', v2);
    expect(await statesAfter(500)).toEqual(Array(3).fill({ sum: 2, bonus: 1 }));
  });

  it('refuses a log that needs the first one', async () => {
    await outcomeOf(cluster.node('a').dispatch(1));
    await outcomeOf(cluster.node('b').stop());
    const node = cluster.start('b', only);
    const ended = outcomeOf(lastValueFrom(node.status$));
    expect(await ended).toMatchObject({ name: 'ReducerVersionError', version: 1 });
  });
});

it.each([
  [{ version: 0 }, 'version: 0 is not a whole number of at least 1'],
  [{ version: 1 }, 'version: it is 1, but must be higher than the number of versions in previous'],
  [{ migrate: () => ({ sum: 1, bonus: 0 }) }, 'initialState: it is not what migrate makes'],
  [{ migrate: () => Object.fromEntries(null as never) }, 'migrate: migrate of version 2 threw'],
  [{ previous: { initialState: 0 } }, 'reducer: it must be a function'],
])('invalid options %o are refused', (options, message) => {
  expect(() => cluster.start('d', { ...v2, ...(options as object) })).toThrow(message);
});
