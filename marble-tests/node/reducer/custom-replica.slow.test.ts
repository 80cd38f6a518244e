/**
 * A replicated reducer on three nodes in memory: results, forwarding, errors, request ids, reads,
 * streams and invalid options.
 */
import { firstValueFrom, NEVER, throwError } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import {
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
} from '../../../adapters/state-machine/state-machine.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { rememberedClients } from '../../../adapters/node/replica/state/sessions.js';
import { defaultMaxCommandBytes as maxCommandBytes } from '../../../adapters/node/rpc/admission.js';
import { replayNodes } from '../../trace/replay.js';
import { ReplicaCluster } from '../replica/replica-cluster.js';
import { ConfigError } from '../../../lib/config.js';
import { outcomeOf } from '../../stepped-time.js';

interface Order {
  readonly add: string;
}
type List = readonly string[];
interface Verdict {
  readonly place: number;
}

const reducer = (list: List, { add }: Order): { state: List; result: Verdict } => {
  if (add === 'poison') throw new Error('no poison');
  if (add === 'nameless') throw Object.create(null);
  if (add === 'riddle')
    return { state: [...list, add], result: { place: Symbol.iterator as never } };
  return { state: [...list, add], result: { place: list.length + 1 } };
};

let cluster: ReplicaCluster<List, Order, Verdict>;

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(async () => {
  await cluster.stop();
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
});

type Options = ConstructorParameters<typeof ReplicaCluster<List, Order, Verdict>>[0];

function start(options: Partial<Options> = {}): void {
  cluster = new ReplicaCluster({ reducer, initialState: [], ...options });
}

/** Advances the time, so that followers apply all committed entries. */
const advance = async (): Promise<unknown> => vi.advanceTimersByTimeAsync(500);

describe('a leader that stops', () => {
  it('hands over first, so that no command waits for an election (thesis §3.10)', async () => {
    start();
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    const before = Date.now();
    const stopped = leader.stop();
    const places = Promise.all(['x', 'y', 'z'].map((add) => follower.dispatch({ add })));
    expect(await outcomeOf(places)).toEqual([{ place: 1 }, { place: 2 }, { place: 3 }]);
    // The shortest election timeout.
    expect(Date.now() - before).toBeLessThan(150);
    await stopped;
  });

  it('ends also when no other node can take over', async () => {
    start();
    const leader = await cluster.leader();
    cluster.cut$.next([leader.id]);
    expect(await outcomeOf(leader.stop())).toBeUndefined();
  });
});

describe('dispatch', () => {
  it('resolves with the result of the reducer on every node', async () => {
    start();
    await cluster.leader();
    const places: unknown[] = [];
    for (const node of cluster.all) places.push(await outcomeOf(node.dispatch({ add: node.id })));
    expect(places).toEqual([{ place: 1 }, { place: 2 }, { place: 3 }]);
    await advance();
    for (const node of cluster.all) expect(node.state).toEqual(['a', 'b', 'c']);
  });

  it('waits for the first leader', async () => {
    start();
    const orders = Array.from({ length: 50 }, (_, i) =>
      cluster.node('b').dispatch({ add: `${i}` }),
    );
    const places = (await outcomeOf(Promise.all(orders))) as Verdict[];
    expect(places.map(({ place }) => place)).toEqual(orders.map((_, i) => i + 1));
  });

  it.each([{ maxPending: 3 }, { maxPendingBytes: 80 }])(
    'waits for a leader within the limits %o, and is refused above them',
    async (limits) => {
      start({ limits, timeoutMs: 1000 });
      cluster.cut$.next(['b']);
      const { dispatch } = cluster.node('b');
      const add = '0123456789';
      const waiting = Array.from({ length: 30 }, () => outcomeOf(dispatch({ add })));
      const outcomes = await Promise.all(waiting);
      expect(outcomes.filter((each) => each instanceof NotLeader)).toHaveLength(3);
      expect(outcomes.filter((each) => each instanceof Overloaded)).toHaveLength(27);
      // The limit allows new commands again.
      expect(await outcomeOf(dispatch({ add }))).toBeInstanceOf(NotLeader);
    },
  );

  it('rejects with NotApplied if no leader is elected in time', async () => {
    start({ timeoutMs: 1000 });
    cluster.cut$.next(['a']);
    const error = await outcomeOf(cluster.node('a').dispatch({ add: 'x' }));
    expect(error).toBeInstanceOf(NotLeader);
    expect(error).toMatchObject({ outcome: 'notApplied', leaderId: null });
  });

  it('rejects with the id of the leader if the node can not forward', async () => {
    start({ connect: () => Promise.reject(new Error('no way')), timeoutMs: 100 });
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    const error = await outcomeOf(follower.dispatch({ add: 'x' }));
    expect(error).toBeInstanceOf(NotLeader);
    expect(error).toMatchObject({ leaderId: leader.id });
  });

  it('is not repeated after it was forwarded', async () => {
    start({
      connect: async (to) => ({
        address: to,
        isOpen: true,
        answers: () => NEVER,
        close: () => undefined,
        ask: async (request) => {
          await cluster.node(to).requests.answer(request, true);
          throw new Error('gone');
        },
      }),
    });
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    const error = await outcomeOf(follower.dispatch({ add: 'x' }));
    expect(error).toBeInstanceOf(OutcomeUnknown);
    expect((error as Error).message).toContain('gone');
    expect(leader.state).toEqual(['x']);
  });

  it('rejects with OutcomeUnknown if the leader changes meanwhile', async () => {
    start();
    const leader = await cluster.leader();
    const rest = cluster.ids.filter((id) => id !== leader.id);
    cluster.cut$.next([leader.id]);
    const error = await outcomeOf(leader.dispatch({ add: 'lost' }));
    expect(error).toBeInstanceOf(OutcomeUnknown);
    expect(error).toMatchObject({ outcome: 'unknown' });
    await cluster.leader(...rest);
    cluster.cut$.next([]);
    await cluster.leader();
    await outcomeOf(leader.dispatch({ add: 'found' }));
    await advance();
    for (const node of cluster.all) expect(node.state).toEqual(['found']);
  });

  it('is repeated at the next leader, and applied once, if the leader is lost', async () => {
    start();
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    cluster.onForwarded = () => cluster.cut$.next([leader.id]);
    expect(await outcomeOf(follower.dispatch({ add: 'x' }))).toEqual({ place: 1 });
    cluster.cut$.next([]);
    await cluster.leader();
    await outcomeOf(follower.dispatch({ add: 'y' }));
    await advance();
    for (const node of cluster.all) expect(node.state).toEqual(['x', 'y']);
  });

  it('rejects with the error of the reducer on every node', async () => {
    start();
    await cluster.leader();
    for (const node of cluster.all) {
      const error = await outcomeOf(node.dispatch({ add: 'poison' }));
      expect(error).toBeInstanceOf(CommandFailed);
      expect(error).toMatchObject({ message: 'the reducer threw: no poison', outcome: 'failed' });
    }
  });

  it('rejects if the reducer throws a value that can not be converted to text', async () => {
    start();
    const leader = await cluster.leader();
    for (const requestId of ['one', undefined, 'one']) {
      const how = requestId === undefined ? {} : { requestId };
      expect(await outcomeOf(leader.dispatch({ add: 'nameless' }, how))).toBeInstanceOf(
        CommandFailed,
      );
    }
    expect(await outcomeOf(leader.dispatch({ add: 'x' }))).toEqual({ place: 1 });
  });

  it('refuses invalid commands, long ones, and invalid request ids', async () => {
    start();
    const { dispatch } = await cluster.leader();
    const invalid = { add: () => 1 } as unknown as Order;
    const bad: [Order, string | undefined, string][] = [
      [invalid, undefined, 'command.add is a function'],
      [{ add: 'x'.repeat(maxCommandBytes) }, undefined, `the limit is ${maxCommandBytes}`],
      [{ add: 'x' }, '', 'a request id is a text of 1 to 128 characters'],
      [{ add: 'x' }, 'i'.repeat(129), 'a request id is a text of 1 to 128 characters'],
      // Encoding replaces each lone surrogate by three bytes, so the batch could not be decoded.
      [{ add: 'x' }, '\ud800'.repeat(63), 'a request id is a text of 1 to 128 characters'],
    ];
    for (const [command, requestId, text] of bad) {
      const error = await outcomeOf(
        dispatch(command, requestId === undefined ? {} : { requestId }),
      );
      expect(error).toBeInstanceOf(NotApplied);
      expect((error as Error).message).toContain(text);
    }
  });

  it('waits for room above the limit on every node', async () => {
    start({ limits: { maxPending: 1 } });
    await cluster.leader();
    for (const node of cluster.all) {
      const both = [node.dispatch({ add: 'x' }), node.dispatch({ add: 'y' })];
      const [first, second] = await Promise.all(both.map((each) => outcomeOf(each)));
      expect(first).toHaveProperty('place');
      expect(second).toEqual({ place: (first as Verdict).place + 1 });
    }
  });

  it('rejects with NotApplied if it is too long, on every node', async () => {
    start({ limits: { maxCommandBytes: 50 } });
    await cluster.leader();
    for (const node of cluster.all) {
      const error = await outcomeOf(node.dispatch({ add: 'x'.repeat(50) }));
      expect(error).toBeInstanceOf(NotApplied);
      expect((error as Error).message).toContain('more than 50 bytes');
    }
  });

  it('copies its command', async () => {
    start();
    const { dispatch } = await cluster.leader();
    const order = { add: 'then' };
    const done = dispatch(order);
    order.add = 'later';
    await outcomeOf(done);
    expect((await cluster.leader()).state).toEqual(['then']);
  });

  it('as a stream sends one command per subscription', async () => {
    start();
    const leader = await cluster.leader();
    const dispatch$ = leader.dispatch$({ add: 'x' });
    await advance();
    expect(leader.state).toEqual([]);
    const results: unknown[] = [];
    let completed = 0;
    const observer = { next: (r: Verdict) => results.push(r), complete: () => (completed += 1) };
    dispatch$.subscribe(observer);
    dispatch$.subscribe(observer);
    await advance();
    expect([results, completed]).toEqual([[{ place: 1 }, { place: 2 }], 2]);
  });
});

describe('a request id', () => {
  const requestId = 'order 7';

  it('has its command applied once, with the same result on every node', async () => {
    start();
    await cluster.leader();
    const twice = cluster.all.flatMap(({ dispatch }) => [
      dispatch({ add: 'x' }, { requestId }),
      dispatch({ add: 'x' }, { requestId }),
    ]);
    const results = await outcomeOf(Promise.all(twice));
    expect(results).toEqual(Array.from({ length: 6 }, () => ({ place: 1 })));
    await advance();
    for (const node of cluster.all) expect(node.state).toEqual(['x']);
  });

  it('makes a node repeat the command after the leader was lost', async () => {
    start();
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    // The old leader replicates the entry, but its answer is lost.
    let isFirst = true;
    cluster.onForwarded = () => {
      if (isFirst) setTimeout(() => cluster.cut$.next([leader.id]), 1);
      isFirst = false;
    };
    const held = cluster.disks.get(leader.id);
    held?.hold();
    const result = await outcomeOf(follower.dispatch({ add: 'x' }, { requestId }));
    expect(result).toEqual({ place: 1 });
    held?.release();
    cluster.cut$.next([]);
    await cluster.leader();
    expect(await outcomeOf(leader.dispatch({ add: 'x' }, { requestId }))).toEqual({ place: 1 });
    await advance();
    for (const node of cluster.all) expect(node.state).toEqual(['x']);
  });

  it('returns the lost result when the command is repeated on a new leader', async () => {
    start({ timeoutMs: 1000 });
    const leader = await cluster.leader();
    cluster.cut$.next([leader.id]);
    const first = await outcomeOf(leader.dispatch({ add: 'x' }, { requestId }));
    expect(first).toBeInstanceOf(OutcomeUnknown);
    cluster.cut$.next([]);
    await cluster.leader();
    for (const node of cluster.all) {
      expect(await outcomeOf(node.dispatch({ add: 'x' }, { requestId }))).toEqual({ place: 1 });
    }
    await advance();
    for (const node of cluster.all) expect(node.state).toEqual(['x']);
  });

  it('is kept in snapshots and after a restart (C15)', async () => {
    start({ snapshotEvery: { entries: 3 } });
    await cluster.leader();
    await outcomeOf(cluster.node('a').dispatch({ add: 'x' }, { requestId }));
    for (let i = 0; i < 9; i += 1) await outcomeOf(cluster.node('a').dispatch({ add: `${i}` }));
    await cluster.stop();
    for (const id of cluster.ids) {
      expect(cluster.disks.get(id)?.recovered.snapshot).not.toBeNull();
      cluster.start(id);
    }
    expect(await outcomeOf(cluster.node('b').dispatch({ add: 'x' }, { requestId }))).toEqual({
      place: 1,
    });
    expect(await outcomeOf(cluster.node('b').dispatch({ add: 'y' }))).toEqual({ place: 11 });
  });

  it('returns the error of the reducer again', async () => {
    start();
    const { dispatch } = await cluster.leader();
    const errors = [
      await outcomeOf(dispatch({ add: 'poison' }, { requestId })),
      await outcomeOf(dispatch({ add: 'poison' }, { requestId })),
    ];
    for (const error of errors) expect(error).toBeInstanceOf(CommandFailed);
    expect((errors[0] as Error).message).toBe((errors[1] as Error).message);
  });

  it.each([{ requestId }, {}])(
    '%o fails without an effect if its result can not be encoded',
    async (how) => {
      start();
      await cluster.leader();
      for (const node of cluster.all) {
        const error = await outcomeOf(node.dispatch({ add: 'riddle' }, how));
        expect(error).toBeInstanceOf(CommandFailed);
        expect((error as Error).message).toContain("the result can't be encoded");
      }
      await advance();
      for (const node of cluster.all) expect(node.state).toEqual([]);
    },
  );

  it('of another command is refused', async () => {
    start();
    const leader = await cluster.leader();
    await outcomeOf(leader.dispatch({ add: 'x' }, { requestId }));
    const error = await outcomeOf(leader.dispatch({ add: 'y' }, { requestId }));
    expect(error).toBeInstanceOf(CommandFailed);
    expect((error as Error).message).toContain('order 7 belongs to another command');
    expect(leader.state).toEqual(['x']);
  });

  it('is kept after many others', async () => {
    start();
    const leader = await cluster.leader();
    const { dispatch } = leader;
    await outcomeOf(dispatch({ add: 'x' }, { requestId }));
    const others = Array.from({ length: rememberedClients }, (_, i) =>
      dispatch({ add: 'poison' }, { requestId: `${i}` }).catch(() => null),
    );
    await outcomeOf(Promise.all(others));
    expect(await outcomeOf(dispatch({ add: 'x' }, { requestId }))).toEqual({ place: 1 });
  });
});

describe('read', () => {
  it('is linearizable on a follower that is behind', async () => {
    start();
    await cluster.leader();
    const [follower] = await cluster.followers();
    const leader = await cluster.leader();
    cluster.disks.get(follower.id)?.hold();
    await outcomeOf(leader.dispatch({ add: 'x' }));
    const stale = follower.read((list) => list.length, { consistency: 'stale' });
    const linearizable = outcomeOf(follower.read((list) => list.length));
    expect(await stale).toBe(0);
    cluster.disks.get(follower.id)?.release();
    expect(await linearizable).toBe(1);
  });

  it('is refused on an isolated node, unless it is stale', async () => {
    start({ timeoutMs: 2000 });
    const leader = await cluster.leader();
    await outcomeOf(leader.dispatch({ add: 'x' }));
    cluster.cut$.next([leader.id]);
    const error = await outcomeOf(leader.read((list) => list));
    expect(error).toBeInstanceOf(NotLeader);
    expect(await leader.read((list) => list, { consistency: 'stale' })).toEqual(['x']);
  });

  it('reports the applied index if the node does not catch up', async () => {
    start({ timeoutMs: 300 });
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    cluster.disks.get(follower.id)?.hold();
    await outcomeOf(leader.dispatch({ add: 'x' }));
    const error = await outcomeOf(follower.read((list) => list));
    cluster.disks.get(follower.id)?.release();
    expect(error).toBeInstanceOf(NotApplied);
    expect((error as Error).message).toMatch(/has applied entry \d+, but the read needs entry \d+/);
  });

  it('rejects when its node stops meanwhile', async () => {
    start();
    const leader = await cluster.leader();
    const [follower] = await cluster.followers();
    cluster.disks.get(follower.id)?.hold();
    await outcomeOf(leader.dispatch({ add: 'x' }));
    let error: unknown = null;
    follower.read((list) => list).catch((each: unknown) => (error = each));
    await vi.advanceTimersByTimeAsync(100);
    const stopped = follower.stop();
    cluster.disks.get(follower.id)?.release();
    await outcomeOf(stopped);
    expect(error).toBeInstanceOf(NotApplied);
  });
});

describe('its streams', () => {
  it('have the state, selected parts, and the status', async () => {
    start();
    const leader = await cluster.leader();
    const states: List[] = [];
    const lengths: boolean[] = [];
    leader.state$.subscribe((state) => states.push(state));
    leader.select((list) => list.length > 1).subscribe((many) => lengths.push(many));
    for (const add of ['x', 'y', 'z']) await outcomeOf(leader.dispatch({ add }));
    expect(states).toEqual([[], ['x'], ['x', 'y'], ['x', 'y', 'z']]);
    expect(lengths).toEqual([false, true]);
    const roles = new Map<string, string>();
    for (const node of cluster.all) {
      node.role$.subscribe((role) => roles.set(node.id, role)).unsubscribe();
    }
    expect([...roles.values()].sort()).toEqual(['follower', 'follower', 'leader']);
    let status: unknown;
    leader.status$.subscribe((each) => (status = each)).unsubscribe();
    expect(status).toMatchObject({ id: leader.id, role: 'leader', leaderId: leader.id });
    expect(status).toMatchObject({ appliedIndex: 5, commitIndex: 5 });
  });

  it('report the end of the leadership when the node stops, and complete', async () => {
    start();
    const leader = await cluster.leader();
    const emitted: (boolean | string)[] = [];
    const end = { complete: () => emitted.push('completed') };
    leader.isLeader$.subscribe({ next: (is) => emitted.push(is), ...end });
    leader.state$.subscribe(end);
    leader.select((list) => list).subscribe(end);
    await outcomeOf(leader.stop());
    expect(emitted).toEqual([true, false, ...Array.from({ length: 3 }, () => 'completed')]);
    const error = await outcomeOf(leader.dispatch({ add: 'x' }));
    expect(error).toBeInstanceOf(NotApplied);
    expect((error as Error).message).toBe('the node has stopped');
    await outcomeOf(leader.stop());
  });
});

it('a state may be longer than a command', async () => {
  start();
  const node = customReplica<Uint8Array, number, null>({
    id: 'a',
    initialVoters: ['a'],
    snapshotEvery: { entries: 1 },
    reducer: (_, bytes) => ({ state: new Uint8Array(bytes), result: null }),
    initialState: new Uint8Array(0),
    network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
    store: memoryStore<Uint8Array, Uint8Array>(),
  });
  expect(await outcomeOf(node.dispatch(65 << 20))).toBe(null);
  expect(await outcomeOf(node.dispatch(1))).toBe(null);
  await outcomeOf(node.stop());
});

it('a state may be an object with many keys', async () => {
  start();
  const node = customReplica<Readonly<Record<string, number>>, number, null>({
    id: 'a',
    initialVoters: ['a'],
    snapshotEvery: { entries: 1 },
    reducer: (_, count) => ({
      state: Object.fromEntries(Array.from({ length: count }, (__, at) => [`key ${at}`, at])),
      result: null,
    }),
    initialState: {},
    network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
    store: memoryStore<Uint8Array, Uint8Array>(),
  });
  expect(await outcomeOf(node.dispatch(70_000))).toBe(null);
  expect(await outcomeOf(node.dispatch(1))).toBe(null);
  await outcomeOf(node.stop());
});

it('a state may contain commands with the maximum depth', async () => {
  start();
  let deep: unknown = 1;
  for (let depth = 0; depth < 63; depth += 1) deep = [deep];
  const node = customReplica<{ readonly kept: readonly unknown[] }, unknown, null>({
    id: 'a',
    initialVoters: ['a'],
    snapshotEvery: { entries: 1 },
    reducer: ({ kept }, command) => ({ state: { kept: [...kept, command] }, result: null }),
    initialState: { kept: [] },
    network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
    store: memoryStore<Uint8Array, Uint8Array>(),
  });
  expect(await outcomeOf(node.dispatch(deep))).toBe(null);
  expect(await outcomeOf(node.dispatch(1))).toBe(null);
  await outcomeOf(node.stop());
});

it('a state that can not be saved is reported, but does not end the node (H12)', async () => {
  start();
  const disk = new MemoryDisk<Uint8Array, Uint8Array>();
  const run = () =>
    customReplica<string, string, string>({
      id: 'a',
      initialVoters: ['a'],
      snapshotEvery: { entries: 2 },
      // It may cut a character in half.
      reducer: (text, more) => ({ state: (text + more).slice(-3), result: 'added' }),
      initialState: '',
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      store: memoryStore<Uint8Array, Uint8Array>(disk),
    });
  const snapshotErrorOf = (node: ReturnType<typeof run>): Promise<string | null> =>
    firstValueFrom(node.status$).then(({ snapshotFault }) => snapshotFault);
  const add = async (node: ReturnType<typeof run>, all: readonly string[]): Promise<void> => {
    for (const more of all) expect(await outcomeOf(node.dispatch(more))).toBe('added');
  };
  const first = run();
  await add(first, ['\u{1f600}', '\u{1f600}', '\u{1f600}', '\u{1f600}']);
  expect(await snapshotErrorOf(first)).toContain('a lone surrogate');
  await outcomeOf(first.stop());
  const second = run();
  await add(second, ['x', 'y', 'z', 'x', 'y', 'z']);
  expect(await snapshotErrorOf(second)).toBe(null);
  expect(second.state).toBe('xyz');
  await outcomeOf(second.stop());
  expect(memoryStore<Uint8Array, Uint8Array>(disk).recovered.snapshot).not.toBe(null);
});

describe('commands that arrive while the leader writes', () => {
  it('share the next entry', async () => {
    start({
      writeMs: { a: 20 },
      reducer: (state, _, { offset }) => ({ state, result: { place: offset } }),
    });
    const leader = cluster.node('a');
    await outcomeOf(leader.dispatch({ add: 'first' }));
    const places = [];
    for (const add of 'wxyz') {
      places.push(leader.dispatch({ add }).then(({ place }) => place));
      await vi.advanceTimersByTimeAsync(4);
    }
    expect(await outcomeOf(Promise.all(places))).toEqual([0, 0, 1, 2]);
  });

  it('get an answer also if its disk hangs', async () => {
    start();
    const leader = await cluster.leader();
    const disk = cluster.disks.get(leader.id);
    disk?.hold();
    const first = leader.dispatch({ add: 'x' });
    await vi.advanceTimersByTimeAsync(10);
    const both = [first, leader.dispatch({ add: 'y' })];
    const outcomes = await outcomeOf(Promise.all(both.map((each) => each.catch(String))));
    disk?.release();
    expect(outcomes).toEqual(Array(2).fill(expect.stringContaining('is committed, but')));
    expect((await cluster.leader()).state).toHaveLength(2);
  });
});

describe('a node that ends with an error', () => {
  it('reports it in its streams, to pending commands, and in stop()', async () => {
    start();
    const disk = new Error('the disk is gone');
    const store = memoryStore<Uint8Array, Uint8Array>();
    const node = customReplica({
      id: 'a',
      initialVoters: ['a'],
      reducer,
      initialState: [] as List,
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      store: { ...store, storage: () => throwError(() => disk) },
    });
    const errors: unknown[] = [];
    node.state$.subscribe({ error: (error: unknown) => errors.push(error) });
    node.status$.subscribe({ error: (error: unknown) => errors.push(error) });
    // `dispatch` is the only place where some programs see the error.
    const message = 'the node has ended: the disk is gone';
    const ended = { outcome: 'notApplied', message, cause: disk };
    expect(await outcomeOf(node.dispatch({ add: 'x' }))).toMatchObject(ended);
    expect(await outcomeOf(node.read((state) => state))).toMatchObject(ended);
    expect(errors).toEqual([disk, disk]);
    expect(await outcomeOf(node.stop())).toBe(disk);
    expect(node.state).toEqual([]);
  });

  it('reports a store that can not be opened', async () => {
    start();
    const locked = new Error('locked');
    const node = customReplica({
      id: 'a',
      initialVoters: ['a'],
      reducer,
      initialState: [] as List,
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      store: Promise.reject(locked),
    });
    const waiting = outcomeOf(node.dispatch({ add: 'x' }));
    expect(await waiting).toMatchObject({ message: 'the node has ended: locked', cause: locked });
    expect(await outcomeOf(node.stop())).toBe(locked);
  });

  it('reports initial voters without itself, and closes its store', async () => {
    start();
    const store = memoryStore<Uint8Array, Uint8Array>();
    const node = customReplica({
      id: 'a',
      initialVoters: ['b'],
      reducer,
      initialState: [] as List,
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      store: { ...store, close: () => advance().then(() => store.close()) },
    });
    const message = 'the node has ended: initialVoters: "a" itself is missing';
    const waiting = outcomeOf(node.dispatch({ add: 'x' }));
    expect(await waiting).toMatchObject({ outcome: 'notApplied', message });
    expect(await outcomeOf(node.read((state) => state))).toMatchObject({ message });
    expect(await outcomeOf(node.stop())).toBeInstanceOf(ConfigError);
  });

  it('is refused for invalid options', () => {
    start();
    const network = memoryNetwork<Uint8Array, Uint8Array>().node('a');
    const store = memoryStore(new MemoryDisk<Uint8Array, Uint8Array>());
    const parts = { initialVoters: ['a'], network, store };
    expect(() => customReplica({ id: '', reducer, initialState: [], ...parts })).toThrow(/^id: /);
    const invalid = { state: new URL('http://a') };
    const same = (state: typeof invalid) => ({ state, result: null });
    expect(() =>
      customReplica({ id: 'a', reducer: same, initialState: invalid, ...parts }),
    ).toThrow(/^initialState: .*not a plain object/);
    const whole = { id: 'a', reducer, initialState: [] as List, ...parts };
    for (const name of ['reducer', 'initialVoters', 'network', 'store'] as const) {
      const lacking = { ...whole, [name]: undefined as never };
      expect(() => customReplica(lacking)).toThrow(`${name}: `);
    }
    const never = { snapshotEvery: 0 as never };
    expect(() => customReplica({ ...whole, ...never })).toThrow('snapshotEvery: it is 0');
  });
});

describe('a trace', () => {
  it('can be replayed by the model of Raft', async () => {
    const traces = new Map<string, string[]>();
    const trace = (line: string): void => {
      const { node } = JSON.parse(line) as { node: string };
      traces.set(node, [...(traces.get(node) ?? []), line]);
    };
    start({ trace, snapshotEvery: { entries: 3 } });
    await cluster.leader();
    for (let i = 0; i < 10; i += 1) await outcomeOf(cluster.node('b').dispatch({ add: `${i}` }));
    await advance();
    await cluster.stop();
    expect([...traces.keys()].sort()).toEqual(cluster.ids);
    const { lines } = replayNodes([...traces.values()]);
    expect(lines).toBe([...traces.values()].flat().length);
    expect([...traces.values()].join()).toContain('"event":"snapshot"');
  });

  it('ends the node with the reason if it can not be written', async () => {
    start({
      trace: () => {
        throw new Error('no room for it');
      },
    });
    await expect(cluster.node('a').stop()).rejects.toThrow('no room for it');
  });
});
