/** The option `startRules` of `customReplica`. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { customReplica } from '../../adapters/reducer/custom-replica.js';
import { NEVER } from 'rxjs';
import { outcomeOf } from '../stepped-time.js';
import { ReplicaCluster } from './replica-cluster.js';

const sum = {
  initialState: 0,
  reducer: (state: number, by: number) => ({ state: state + by, result: state + by }),
};

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('a node with an empty store helps to elect no leader that lacks a write', async () => {
  const cluster = new ReplicaCluster({ ...sum, startRules: true });
  const leader = await cluster.leader();
  const [emptied, behind] = await cluster.followers();
  cluster.cut$.next([behind.id]);
  expect(await outcomeOf(leader.dispatch(7))).toBe(7);
  await outcomeOf(emptied.stop());
  cluster.cut$.next([leader.id]);
  cluster.disks.set(emptied.id, new MemoryDisk());
  const returned = cluster.start(emptied.id);
  expect(await outcomeOf(behind.read((state) => state))).toMatchObject({ name: 'NotLeader' });
  cluster.cut$.next([]);
  await vi.advanceTimersByTimeAsync(5000);
  expect(returned.state).toBe(7);

  // It is a voter again, also after a restart.
  await outcomeOf(Promise.all([leader.stop(), returned.stop()]));
  expect(await outcomeOf(cluster.start(emptied.id).dispatch(1))).toBe(8);
  await cluster.stop();
});

/** Only a and b have the sum 42. Then all stop, and c returns with a b whose store is empty. */
async function secondDevice(options: { readonly startRules?: false }) {
  const onWarning = vi.fn();
  const cluster = new ReplicaCluster({ ...sum, ...options, onWarning });
  await outcomeOf(cluster.node('a').dispatch(2));
  await outcomeOf(cluster.node('c').stop());
  await outcomeOf(cluster.node('a').dispatch(40));
  await outcomeOf(Promise.all(['a', 'b'].map((id) => cluster.node(id).stop())));
  cluster.disks.set('b', new MemoryDisk());
  cluster.start('b');
  const c = cluster.start('c');
  return { cluster, onWarning, read: () => outcomeOf(c.read((state) => state)) };
}

it('by default, the vote of a member that lost its store waits for the other voters', async () => {
  const { cluster, onWarning, read } = await secondDevice({});
  expect(await read()).toMatchObject({ name: 'NotLeader' });
  expect(onWarning.mock.calls.join()).toContain('b has lost its store, so c needs the vote of a');
  cluster.start('a');
  expect(await read()).toBe(42);
  await cluster.stop();
});

it('startRules: false neither protects nor warns', async () => {
  const { cluster, onWarning, read } = await secondDevice({ startRules: false });
  expect(await read()).toBe(2);
  expect(onWarning).not.toHaveBeenCalled();
  await cluster.stop();
});

it.each([
  ['the third starts for the first time', 'c'],
  ['one returns empty while the third has never run', 'a'],
])('by default, two of three nodes begin, and go on with a warning if %s', async (_, id) => {
  const onWarning = vi.fn();
  const cluster = new ReplicaCluster({ ...sum, onWarning });
  await outcomeOf(cluster.node('c').stop());
  expect(await outcomeOf(cluster.node('a').dispatch(2))).toBe(2);
  expect(onWarning).not.toHaveBeenCalled();
  await outcomeOf(cluster.node('a').stop());
  // b has taken over, and steps down without a majority.
  await vi.advanceTimersByTimeAsync(5000);
  cluster.disks.set(id, new MemoryDisk());
  expect(await outcomeOf(cluster.start(id).dispatch(1))).toBe(3);
  expect(onWarning.mock.calls.join()).toContain(`b counts the vote of ${id}`);
  await cluster.stop();
});

it('a new node finds the cluster by its contacts', async () => {
  const cluster = new ReplicaCluster({ ...sum, startRules: true });
  const leader = await cluster.leader();
  expect(String(await outcomeOf(cluster.start('d').stop()))).toContain('name a member');
  const added = cluster.start('d', { startRules: { contacts: ['b'] } });
  await vi.advanceTimersByTimeAsync(500);
  expect(await outcomeOf(leader.changeVoters(['a', 'b', 'c', 'd']))).toBeUndefined();
  expect(await outcomeOf(added.dispatch(1))).toBe(1);
  await cluster.stop();
});

it('names the option or the part of the store that is missing', async () => {
  const { recovered, storage } = memoryStore<Uint8Array, Uint8Array>();
  const store = { recovered, storage, close: vi.fn(async () => undefined) };
  const options = {
    ...sum,
    id: 'a',
    initialVoters: ['a'],
    network: () => NEVER,
    store,
    startRules: true,
  };
  expect(() => customReplica(options)).toThrow('needs the option connect');
  const node = customReplica({ ...options, connect: () => expect.fail() });
  await expect(node.stop()).rejects.toThrow('no lostMark');
  expect(store.close).toHaveBeenCalledOnce();
});
