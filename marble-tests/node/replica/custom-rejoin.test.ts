/** A `customReplica` whose store is empty or a copy rejoins, and its old store counts no more. */
import type { Observable } from 'rxjs';
import { concat, distinctUntilChanged, filter, ignoreElements, map, mergeMap, NEVER } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { inlineSnapshots } from '../../../adapters/codec/snapshot-store.js';
import { packBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { guardReplacedStores } from '../../../adapters/node/replica/start/replaced-stores.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import type { ReplicaClusterOptions } from '../../../adapters/tools/index.js';
import { ReplicaCluster as DiagramCluster } from '../../../adapters/tools/index.js';
import { emptyEntries } from '../../../lib/entries.js';
import type { Message } from '../../../lib/message.js';
import { origin } from '../../../lib/position.js';
import { marbles } from '../../marbles.js';
import { outcomeOf, pass } from '../../stepped-time.js';
import { ReplicaCluster } from './replica-cluster.js';

type Bytes = Uint8Array;
type Options = Partial<ReplicaClusterOptions<number, number, number>>;

const sum = {
  initialState: 0,
  reducer: (state: number, by: number) => ({ state: state + by, result: state + by }),
};
const demotedB = 'b has an empty or copied store: it votes when it has the data';
const replacedB = 'b has rejoined its cluster with another store';

it(
  'in a diagram, an emptied voter is demoted, gets the data, and is promoted',
  marbles((m) => {
    const cluster = new DiagramCluster({ ...sum, onWarning: () => undefined });
    const voters$ = cluster.node('a').status$.pipe(
      map(({ config }) => config.voters.join('')),
      distinctUntilChanged(),
    );
    m.cold('1s s 999ms e').subscribe((step) => {
      if (step === 's') return void cluster.node('b').stop();
      cluster.disks.set('b', new MemoryDisk());
      cluster.start('b');
    });
    const values = { 3: 'abc', 2: 'ac', 0: 'acb' };
    m.expect(voters$, '1s ^ 3s !').toBeObservable('1s 3 1349ms 2 99ms 0', values);
  }),
);

describe('with fake timers', () => {
  let stop = (): Promise<void> => Promise.resolve();
  beforeEach(() => void vi.useFakeTimers());
  afterEach(async () => {
    await stop();
    vi.useRealTimers();
  });

  /** Node a leads, and all nodes have the sum 2. */
  async function running(options: Options = {}) {
    const warnings: string[] = [];
    let isLost: (from: string, to: string, message: Message<Bytes>) => boolean = () => false;
    const cluster = new ReplicaCluster<number, number, number>({
      ...sum,
      onWarning: (text) => warnings.push(text),
      link: (from, to) =>
        filter(({ input }) => input.type !== 'received' || !isLost(from, to, input.message)),
      ...options,
    });
    stop = () => cluster.stop();
    const { node } = cluster;
    expect(await outcomeOf(node('a').dispatch(2))).toBe(2);
    await pass(500);
    /** Starts the node on this disk, and returns the one that it had. */
    const swap = async (id: string, disk = new MemoryDisk<Bytes, Bytes>(), changed = {}) => {
      await outcomeOf(node(id).stop());
      const old = cluster.disks.get(id);
      cluster.disks.set(id, disk);
      cluster.start(id, changed);
      return old;
    };
    const votersOf = (id: string): string => {
      let voters = '';
      node(id)
        .status$.subscribe(({ config }) => (voters = [...config.voters].sort().join('')))
        .unsubscribe();
      return voters;
    };
    return {
      cluster,
      node,
      warnings,
      swap,
      votersOf,
      read: (id: string) => outcomeOf(node(id).read((state) => state)),
      endOf: async (id: string) => String(await outcomeOf(node(id).stop())),
      lose: (predicate: typeof isLost) => void (isLost = predicate),
    };
  }

  it.each<[string, Options]>([
    ['default options', {}],
    ['startRules: true', { startRules: true }],
    ['startRules: false', { startRules: false }],
    ['contacts', { startRules: { contacts: ['a'] } }],
    ['no way to ask other nodes', { connect: undefined }],
  ])('an emptied node elects no stale leader, and rejoins, with %s', async (_, options) => {
    const { cluster, node, warnings, swap, read, votersOf } = await running(options);
    cluster.cut$.next(['c']);
    expect(await outcomeOf(node('a').dispatch(40))).toBe(42);
    cluster.cut$.next(['a']);
    await swap('b');
    expect(await read('c')).toMatchObject({ name: 'NotLeader' });
    cluster.cut$.next([]);
    await pass(5000);
    expect([node('b').state, votersOf('a')]).toEqual([42, 'abc']);
    expect(warnings.filter((text) => text === demotedB)).toHaveLength(1);

    // It is a voter again, also after a restart.
    await outcomeOf(Promise.all([node('a').stop(), node('b').stop()]));
    cluster.start('b');
    await pass(5000);
    const leader = await cluster.leader('b', 'c');
    expect(await outcomeOf(leader.dispatch(1))).toBe(43);
  });

  it('all nodes can be emptied in turn, again and again, with snapshots between', async () => {
    const { node, swap, votersOf } = await running({ snapshotEvery: { entries: 2 } });
    for (const id of 'abcabc') {
      await swap(id);
      await pass(3000);
      expect(votersOf(id)).toBe('abc');
      await outcomeOf(node(id).dispatch(1));
    }
    expect(node('c').state).toBe(8);
  });

  it('two emptied nodes of three wait, and one old store is enough to go on', async () => {
    const { cluster, node, swap, read, votersOf, warnings } = await running();
    cluster.cut$.next(['c']);
    expect(await outcomeOf(node('a').dispatch(40))).toBe(42);
    const old = await swap('b');
    await swap('a');
    cluster.cut$.next([]);
    await pass(10_000);
    expect(await read('c')).toMatchObject({ name: 'NotLeader' });
    expect(warnings.filter((text) => text.startsWith('a waits for a leader'))).toHaveLength(1);
    await swap('b', old);
    await pass(5000);
    expect([await read('a'), votersOf('a')]).toEqual([42, 'abc']);
  });

  it('a leader without a majority that has data replaces no store', async () => {
    const { swap, read, votersOf } = await running();
    const old = await swap('b');
    await swap('c');
    await pass(5000);
    await swap('b', old);
    await pass(5000);
    expect([await read('b'), votersOf('b')]).toEqual([2, 'abc']);
  });

  it('a node that starts without its store for a moment goes on with that store', async () => {
    const { swap, read, warnings } = await running();
    const old = await swap('b');
    await pass(200);
    await swap('b', old);
    await pass(2000);
    expect([await read('b'), warnings]).toEqual([2, []]);
  });

  it('a second process without data does not replace a voter that answers', async () => {
    const emptied = { refused: true, priority: -1, lastPosition: { term: 0, index: 0 } };
    let isDoubled = false;
    const link: Options['link'] = (from) =>
      mergeMap((packet) => {
        const { input } = packet;
        if (!isDoubled || from !== 'b' || input.type !== 'received') return [packet];
        const message = { ...input.message, ...emptied };
        return [{ ...packet, input: { ...input, message } }, packet];
      });
    const { read, warnings } = await running({ link });
    isDoubled = true;
    await pass(3000);
    expect([await read('b'), warnings]).toEqual([2, []]);
  });

  it('a note that is never committed replaces no store', async () => {
    const { cluster, node, swap, read, lose } = await running();
    const hasEntries = (message: Message<Bytes>): boolean =>
      message.type === 'appendEntriesCall' && message.entries.length > 0;
    lose((from, _, message) => from === 'a' && hasEntries(message));
    const old = await swap('b');
    await pass(500);
    cluster.cut$.next(['a']);
    await swap('b', old);
    await pass(3000);
    lose(() => false);
    cluster.cut$.next([]);
    await pass(1000);
    await swap('b', old, { priority: 'never' });
    await pass(1000);
    await outcomeOf(node('c').stop());
    await pass(3000);
    expect([await read('a'), await read('b')]).toEqual([2, 2]);
  });

  it('a deposed leader with such a note gets the later term, and ends no node', () => {
    const batch = packBatch([{ note: 'disk b', value: '1' }]);
    const entries = { ...emptyEntries(origin), length: 1, commands: [batch] };
    const store = memoryStore<Bytes, Bytes>();
    const recovered = { ...store.recovered, currentTerm: 1, entries };
    const reply = { type: 'appendEntriesReply', from: 'b', round: 0, generation: 1 } as const;
    const refusal = { ...reply, priority: 1, refused: true, lastPosition: origin };
    const inputs = [1, 2].map(
      (term) => ({ type: 'received', message: { ...refusal, term } }) as const,
    );
    const { network } = guardReplacedStores('a', {
      store: { ...store, recovered, snapshots: inlineSnapshots },
      network: () => concat(inputs),
      duties: [],
    });
    const admitted: unknown[] = [];
    network(NEVER).subscribe((input) => admitted.push(input));
    expect(admitted).toEqual([inputs[1]]);
  });

  it('a node without initialVoters says once that it waits, until it is added', async () => {
    const { cluster, node, warnings, read } = await running();
    cluster.start('d');
    await pass(10_000);
    expect(warnings).toEqual([expect.stringContaining('d has no initialVoters')]);
    await outcomeOf(node('a').changeVoters(['a', 'b', 'c', 'd']));
    expect(await read('d')).toBe(2);
  });

  it('an emptied node rejoins although its list is not that of the founders', async () => {
    const { swap, read } = await running();
    await swap('c', undefined, { initialVoters: ['b', 'c', 'd'] });
    await pass(3000);
    expect(await read('c')).toBe(2);
  });

  describe('b moves from a laptop to a phone, and the laptop returns', () => {
    async function onPhone(options: Options = {}) {
      const setup = await running(options);
      const laptop = await setup.swap('b');
      await pass(2000);
      expect(setup.votersOf('c')).toBe('abc');
      return { ...setup, laptop };
    }

    it.each<[string, Options]>([
      ['its log', {}],
      ['a snapshot', { snapshotEvery: { entries: 1 } }],
    ])('it elects no node that lacks a write of the phone, and has %s', async (_, options) => {
      const { cluster, node, swap, read, endOf, laptop } = await onPhone(options);
      cluster.cut$.next(['c']);
      expect(await outcomeOf(node('a').dispatch(40))).toBe(42);
      cluster.cut$.next(['a']);
      await swap('c', cluster.disks.get('c'));
      await swap('b', laptop);
      await pass(5000);
      expect(await read('c')).toMatchObject({ name: 'NotLeader' });
      cluster.cut$.next([]);
      await pass(3000);
      expect(await endOf('b')).toContain(replacedB);
      await swap('b');
      await pass(3000);
      expect(await read('b')).toBe(42);
    });

    it('it gives no vote to a candidate that has the pre-vote of another node', async () => {
      const { cluster, node, swap, lose, laptop } = await onPhone();
      const hasLed = vi.fn();
      node('c').isLeader$.pipe(filter(Boolean)).subscribe(hasLed);
      lose((from, to, { type }) =>
        from === 'a' ? type !== 'preVoteReply' : to === 'a' && type !== 'preVoteCall',
      );
      await swap('b', laptop);
      await pass(10_000);
      expect(cluster.disks.get('b')?.recovered.votedFor).toBe('c');
      expect(hasLed).not.toHaveBeenCalled();
    });

    it('it confirms no read of a leader, which tells it to end', async () => {
      const { cluster, swap, read, endOf, lose, laptop } = await onPhone();
      await swap('b', laptop);
      cluster.cut$.next(['c']);
      lose((_, to, { type }) => to === 'b' && type === 'exclusionNotice');
      expect(await read('a')).toMatchObject({ name: 'NotLeader' });
      lose(() => false);
      cluster.cut$.next([]);
      await pass(3000);
      expect(await endOf('b')).toContain(replacedB);
    });

    it('it ends before it saves the note of the phone', async () => {
      const { node, swap, endOf, lose } = await running();
      const sent: Message<Bytes>[] = [];
      lose((_, to, message) => to === 'c' && sent.push(message) < 0);
      const laptop = await swap('b');
      await pass(2000);
      const before = laptop?.recovered.entries;
      const inputs = sent.map((message) => ({ type: 'received', message }) as const);
      await swap('b', laptop, {
        network: (action$: Observable<unknown>) => concat(inputs, action$.pipe(ignoreElements())),
      });
      await pass(100);
      expect(await endOf('b')).toContain(replacedB);
      expect([laptop?.recovered.entries, node('a').state]).toEqual([before, 2]);
    });

    it('the phone has a vote that counts', async () => {
      const { cluster, swap, read } = await onPhone();
      await swap('b', cluster.disks.get('b'), { priority: 'never' });
      cluster.cut$.next(['a']);
      await pass(3000);
      expect(await read('c')).toBe(2);
    });

    it('a store that stopped halfway does not share the incarnation of the next one', async () => {
      const { cluster, swap, read, endOf } = await onPhone();
      const { entries, currentTerm } = cluster.disks.get('b')?.recovered ?? expect.fail();
      const halfway = new MemoryDisk<Bytes, Bytes>();
      const hardState = { currentTerm, votedFor: '(new)' };
      halfway.write({ type: 'persist', sequence: 1, hardState, entries, snapshot: null });
      const phone = await swap('b', halfway);
      await pass(2000);
      expect(await read('b')).toBe(2);
      await swap('b', phone);
      await pass(1000);
      expect(await endOf('b')).toContain(replacedB);
    });
  });
});
