/** `takeSnapshot`, `transferLeadership` and `backup` of a replica. */
import { delay, first, identity } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ChangeRefused, NotApplied, NotLeader } from '../../../adapters/errors.js';
import type { ReplicaBackup } from '../../../adapters/node/replica/operations.js';
import { seedStore } from '../../../adapters/storage/seed-store.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import type { ReplicaClusterOptions } from '../../../adapters/tools/index.js';
import { outcomeOf, pass, settle } from '../../stepped-time.js';
import { ReplicaCluster } from './replica-cluster.js';

let cluster: ReplicaCluster<number, number, number>;

function start(options: Partial<ReplicaClusterOptions<number, number, number>> = {}): void {
  cluster = new ReplicaCluster<number, number, number>({
    initialState: 0,
    reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
    onWarning: () => undefined,
    ...options,
  });
}

beforeEach(() => void vi.useFakeTimers());
afterEach(async () => {
  await cluster.stop();
  vi.useRealTimers();
});

describe('transferLeadership', () => {
  beforeEach(async () => {
    start();
    await settle(cluster.node('a').dispatch(2));
  });

  it.each([
    ['a', 'c'],
    ['b', 'c'],
    ['c', 'c'],
    ['a', 'a'],
    ['b', 'a'],
  ])('on %s makes %s the leader, and loses no command', async (id, to) => {
    const { transferLeadership, dispatch } = cluster.node(id);
    const all = Promise.all([dispatch(1), transferLeadership(to), dispatch(1)]);
    expect(await settle(all)).toEqual([3, to, 4]);
    expect((await cluster.leader()).id).toBe(to);
  });

  it('without a target moves the leadership once, however often it is called', async () => {
    const { transferLeadership } = cluster.node('a');
    const leaders: unknown[] = [];
    cluster.node('a').leader$.subscribe((leader) => leader !== null && leaders.push(leader));
    const both = Promise.all([transferLeadership(), transferLeadership(null)]);
    expect(await settle(both)).toEqual(['b', 'b']);
    expect(await settle(transferLeadership())).toBe('b');
    await pass(3000);
    expect(leaders).toEqual(['a', 'b']);
  });

  it('refuses an unknown node, and an invalid id', async () => {
    const { transferLeadership } = cluster.node('b');
    const error = await outcomeOf(transferLeadership('x'));
    expect(error).toBeInstanceOf(ChangeRefused);
    expect(error).toMatchObject({
      reason: 'unknownNode',
      message: 'x is not a member: the voters are a, b, c',
    });
    expect(await outcomeOf(transferLeadership(''))).toBeInstanceOf(NotApplied);
    expect(await settle(transferLeadership('b'))).toBe('b');
  });

  it('refuses a learner until it votes', async () => {
    const { transferLeadership, changeVoters } = cluster.node('a');
    const called$ = cluster.start('d').leader$.pipe(first(Boolean));
    called$.subscribe(() => cluster.cut$.next(['d']));
    changeVoters(['a', 'b', 'c', 'd']).catch(() => undefined);
    await pass(1000);
    expect(await outcomeOf(transferLeadership('d'))).toMatchObject({
      reason: 'notTransferred',
      message: 'd is not a voter, or has priority never',
    });
    cluster.cut$.next([]);
    await settle(changeVoters(['a', 'b', 'c', 'd']));
    expect(await settle(transferLeadership('d'))).toBe('d');
  });

  it('fails for a voter that is cut off, and the leader goes on', async () => {
    const { transferLeadership, dispatch } = cluster.node('b');
    cluster.cut$.next(['c']);
    expect(await outcomeOf(transferLeadership('c'))).toMatchObject({ reason: 'notTransferred' });
    expect(await settle(dispatch(1))).toBe(3);
    cluster.cut$.next([]);
    await pass(1000);
    expect(await settle(transferLeadership('c'))).toBe('c');
  });

  it.each([undefined, 'b'])('to %s fails without a leader, and after the stop', async (to) => {
    const { transferLeadership, stop } = cluster.node('c');
    cluster.cut$.next(['c']);
    await pass(3000);
    expect(await outcomeOf(transferLeadership(to))).toBeInstanceOf(NotLeader);
    await settle(stop());
    expect(await outcomeOf(transferLeadership(to))).toEqual(new NotApplied('the node has stopped'));
  });
});

describe('takeSnapshot', () => {
  it.each(['a', 'b'])(
    'on %s needs no other node, and resolves when the store has it',
    async (id) => {
      start();
      const { dispatch, takeSnapshot, stop } = cluster.node(id);
      await settle(dispatch(2));
      cluster.cut$.next([id]);
      await pass(3000);
      const index = await settle(takeSnapshot());
      expect(await settle(takeSnapshot())).toBe(index);
      await settle(stop());
      expect(await outcomeOf(takeSnapshot())).toEqual(new NotApplied('the node has stopped'));
      const store = memoryStore(cluster.disks.get(id));
      expect(store.recovered.snapshot?.position.index).toBe(index);
      await store.close();
      const restarted = cluster.start(id);
      expect(await settle(restarted.takeSnapshot())).toBe(index);
      expect(restarted.state).toBe(2);
    },
  );
});

describe('backup', () => {
  /** Replaces the cluster with one node. */
  async function restoredSum(backup: ReplicaBackup): Promise<number> {
    const disk = new MemoryDisk<Uint8Array, Uint8Array>();
    await settle(seedStore(memoryStore(disk), backup, ['z']));
    await cluster.stop();
    cluster.disks.set('z', disk);
    return settle(cluster.start('z').read((sum) => sum));
  }

  it('on a follower that lags has all that was acknowledged', async () => {
    start({ link: (_, to) => (to === 'c' ? delay(100) : identity) });
    await settle(cluster.node('a').dispatch(2));
    expect(cluster.node('c').state).toBe(0);
    expect(await restoredSum(await settle(cluster.node('c').backup()))).toBe(2);
  });

  it('is refused by a leader that is cut off, and after the stop', async () => {
    start();
    const { dispatch, backup, stop } = cluster.node('a');
    await settle(dispatch(2));
    cluster.cut$.next(['a']);
    expect(await outcomeOf(backup())).toBeInstanceOf(NotLeader);
    await settle(cluster.node('b').dispatch(3));
    cluster.cut$.next([]);
    const healed = await settle(backup());
    await settle(stop());
    expect(await outcomeOf(backup())).toEqual(new NotApplied('the node has stopped'));
    expect(await restoredSum(healed)).toBe(5);
  });

  it('waits for room on a busy node', async () => {
    start({ limits: { maxPending: 4 } });
    const { dispatch, backup } = cluster.node('a');
    await settle(dispatch(1));
    const writes = Promise.all(Array.from({ length: 20 }, () => dispatch(0)));
    const [taken] = await settle(Promise.all([backup(), writes]));
    expect(await restoredSum(taken)).toBe(1);
  });
});

it.each(['takeSnapshot', 'backup'] as const)(
  '%s rejects a state that has no bytes',
  async (name) => {
    // Half of a character can't be encoded.
    const half = '😀'.slice(1) as unknown as number;
    start({ reducer: (_, by) => ({ state: by === 13 ? half : by, result: by }) });
    const node = cluster.node('a');
    const save = (): Promise<unknown> => node[name]();
    await settle(node.dispatch(13));
    const error = await outcomeOf(save());
    expect(error).toBeInstanceOf(NotApplied);
    expect(String(error)).toMatch(/can't be (written|saved): /);
    await settle(node.dispatch(1));
    await settle(save());
  },
);
