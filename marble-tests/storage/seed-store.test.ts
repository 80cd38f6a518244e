/** What `seedStore` writes, and what it refuses. `compose/seeding.slow.test.ts` runs the nodes. */
import { lastValueFrom, map, NEVER, of, pipe } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { valueCodec } from '../../adapters/codec/values.js';
import { startPosition } from '../../adapters/node/server/start-position.js';
import { shownPosition } from '../../adapters/codec/shown-position.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import type { Store } from '../../adapters/storage/index.js';
import { groupCommit, saveAndLoad, seedStore } from '../../adapters/storage/index.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { clusterOf } from '../../lib/cluster-config.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';
import type { ClusterConfig, Recovered, StorageAction } from '../../lib/index.js';
import { loop, origin, raft } from '../../lib/index.js';
import { composable } from '../clusters/compose/parts.js';

const { stores, newPlace } = await composable();

type AnyStore = Store<unknown, unknown>;
type Open = () => Promise<AnyStore>;
type Content = Omit<Recovered, 'generation'>;

const voters = ['a', 'd'];
const config = clusterOf(voters);
const position = { term: 3, index: 40 };
const backup = { position, data: { sum: 7 } };
const empty = { currentTerm: 0, votedFor: null, snapshot: null, entries: emptyEntries() };

const joint = { voters: ['a', 'b', 'c'], newVoters: ['a', 'b', 'e'], nonVoters: ['f'] };
const logAfter = (start: typeof origin, each: ClusterConfig) =>
  entriesOf<unknown>(start, [
    { type: 'config', config: each },
    { type: 'term', term: 4 },
    { type: 'command', command: [1, 2] },
    { type: 'config', config: each },
    { type: 'command', command: [3] },
  ]);
const survivors = {
  'only a log': (each: ClusterConfig) => ({ snapshot: null, entries: logAfter(origin, each) }),
  'only a snapshot': (each: ClusterConfig) => ({
    snapshot: { ...backup, config: each },
    entries: emptyEntries(position),
  }),
  'a snapshot and a log': (each: ClusterConfig) => ({
    snapshot: { ...backup, config: each },
    entries: logAfter(position, each),
  }),
};

async function opened(open: Open): Promise<AnyStore> {
  const store = await open();
  onTestFinished(() => store.close());
  return store;
}

function persist(store: AnyStore, write: Partial<StorageAction>): Promise<unknown> {
  const hardState = { currentTerm: 6, votedFor: 'b' };
  const action = {
    type: 'persist',
    sequence: 1,
    hardState,
    snapshot: null,
    entries: null,
  } as const;
  return lastValueFrom(of({ ...action, ...write }).pipe(store.storage));
}

async function filled(open: Open, write: Partial<StorageAction>): Promise<Open> {
  const store = await open();
  await persist(store, write);
  await store.close();
  return open;
}

async function contentOf(open: Open): Promise<Content> {
  const store = await open();
  await store.close();
  const { currentTerm, votedFor, snapshot, entries } = store.recovered;
  return { currentTerm, votedFor, snapshot, entries };
}

describe.each(Object.entries(stores))('%s', (_, create) => {
  const newStore = create as unknown as () => Open;

  it.each([backup.data, 0, null, '', false, new Map([[1, new Set([2])]])])(
    'is seeded with a backup of %o',
    async (data) => {
      const open = newStore();
      await seedStore(await open(), { position, data }, ['d', 'a']);
      expect(await contentOf(open)).toEqual({
        currentTerm: 2 ** 26,
        votedFor: null,
        snapshot: { position, config, data },
        entries: emptyEntries(position),
      });
    },
  );

  it.each(Object.entries(survivors))(
    'with %s seeds two voters, with new configurations, and stays unchanged',
    async (_, dataOf) => {
      const openSurvivor = await filled(newStore(), dataOf(joint));
      const survivor = await openSurvivor();
      const places = [newStore(), newStore()];
      await Promise.all(places.map(async (open) => seedStore(await open(), survivor, voters)));
      await survivor.close();
      const seeded = { currentTerm: 2 ** 26, votedFor: null, ...dataOf(config) };
      for (const open of places) expect(await contentOf(open)).toEqual(seeded);
      const old = { currentTerm: 6, votedFor: 'b', ...dataOf(joint) };
      expect(await contentOf(openSurvivor)).toEqual(old);
    },
  );

  it.each([
    ['a vote', {}],
    [
      'a first entry',
      { hardState: null, entries: entriesOf(origin, [{ type: 'config', config }]) },
    ],
    ['a snapshot', survivors['only a snapshot'](joint)],
  ])('is refused if it has %s', async (_, write) => {
    const open = await filled(newStore(), write);
    const before = await contentOf(open);
    const store = await open();
    await expect(seedStore(store, backup, voters)).rejects.toMatchObject({ reason: 'foreign' });
    await store.close();
    expect(await contentOf(open)).toEqual(before);
  });

  it('must be opened again for a node, and for another seeding', async () => {
    const store = await newStore()();
    await seedStore(store, backup, voters);
    const idle = { clock: () => NEVER, network: () => NEVER, stateMachine: () => NEVER };
    const core = raft({ id: 'a', initialVoters: ['a'], ...store.recovered });
    const ended = lastValueFrom(loop(core, { ...idle, storage: store.storage }));
    await expect(ended).rejects.toMatchObject({ reason: 'locked' });
    await expect(seedStore(store, backup, voters)).rejects.toMatchObject({ reason: 'locked' });
  });

  it('is refused as a survivor if a node has written since it was opened', async () => {
    const survivor = await opened(await filled(newStore(), survivors['only a snapshot'](joint)));
    await persist(survivor, { entries: logAfter(position, joint) });
    await expect(seedStore(memoryStore(), survivor, voters)).rejects.toMatchObject({
      reason: 'locked',
      message: expect.stringContaining('open the store again') as unknown,
    });
  });
});

describe.each(Object.entries(stores).filter(([name]) => name !== 'memoryStore'))(
  '%s stays empty',
  (_, create) => {
    it.each([position, origin])("if it can't encode a backup at %o", async (at) => {
      const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
      onTestFinished(() => warn.mockRestore());
      const open = create() as unknown as Open;
      const store = await open();
      const seeding = seedStore(store, { position: at, data: () => 1 }, voters);
      await expect(seeding).rejects.toMatchObject({ name: 'StoreError', reason: 'failed' });
      await store.close();
      expect(await contentOf(open)).toEqual(empty);
    });
  },
);

it('a store that reports a skipped snapshot fails', async () => {
  const storage = pipe(
    groupCommit<StorageAction>(() => Promise.resolve()),
    map((persisted) => ({ ...persisted, skippedSnapshot: position.index })),
  );
  await expect(seedStore({ ...memoryStore(), storage }, backup, voters)).rejects.toThrow(
    'it has skipped the snapshot',
  );
});

it('resolves only when the write is durable', async () => {
  const disk = new MemoryDisk();
  disk.hold();
  const seeding = seedStore(memoryStore(disk), backup, voters).then(() => 'seeded');
  const later = new Promise((resolve) => setImmediate(resolve, 'waiting'));
  expect(await Promise.race([seeding, later])).toBe('waiting');
  disk.release();
  expect(await seeding).toBe('seeded');
});

it.each<[string, unknown, unknown]>([
  ['voters', backup, []],
  ['voters', backup, 'abc'],
  ['voters', backup, undefined],
  ['voters', backup, ['a', 'a']],
  ['voters', backup, ['a', '']],
  ['voters', backup, [1]],
  ['source', null, voters],
  ['source', { position }, voters],
  ['source', { position, data: undefined }, voters],
  ['source', { data: 1 }, voters],
  ['source', Promise.resolve(backup), voters],
  ['position', { position: 40, data: 1 }, voters],
  ['position', { position: null, data: 1 }, voters],
  ['position', { position: { term: 1, index: -1 }, data: 1 }, voters],
  ['position', { position: { term: 1, index: 0 }, data: 1 }, voters],
  ['position', { position: { term: '1', index: 2 }, data: 1 }, voters],
  ['position', { position: { term: Number.MAX_SAFE_INTEGER, index: 2 }, data: 1 }, voters],
  ['position', { position: { term: 2 ** 29, index: 2 }, data: 1 }, voters],
  ['position', { position: { term: 1, index: 2 ** 41 }, data: 1 }, voters],
])('invalid %s in %j, %j leaves the store usable', async (field, source, ids) => {
  const store = memoryStore();
  const seeding = seedStore(store, source as never, ids as never);
  await expect(seeding).rejects.toMatchObject({ name: 'ConfigError', field });
  await seedStore(store, backup, voters);
});

it('the store must be open, and another one than the source', async () => {
  const store = memoryStore();
  await expect(seedStore(store, store, voters)).rejects.toMatchObject({ field: 'source' });
  const opening = Promise.resolve(store) as never;
  await expect(seedStore(opening, backup, voters)).rejects.toMatchObject({ field: 'store' });
});

it.each([
  ['nothing', { hardState: null }],
  ['only a vote', {}],
  ['only its initialVoters', { entries: entriesOf(origin, [{ type: 'config', config }]) }],
])('a survivor that has %s is refused', async (_, write) => {
  const open = await filled(stores.memoryStore() as unknown as Open, write);
  await expect(seedStore(memoryStore(), await open(), voters)).rejects.toMatchObject({
    reason: 'missing',
  });
});

it("a backup at the origin gets a position that a new node's log can't have", async () => {
  const disk = new MemoryDisk();
  await seedStore(memoryStore(disk), { position: origin, data: 5 }, voters);
  expect(disk.recovered.snapshot).toEqual({ position: { term: 1, index: 1 }, config, data: 5 });
});

it('a snapshot that is a file is copied to a diskStore, and refused for other stores', async () => {
  const placeOf = (folder = newPlace()) => {
    return () => diskStore({ folder, cluster: 'c', node: 'a', commands: valueCodec() });
  };
  const [openSurvivor, open] = [placeOf(), placeOf()];
  const old = await openSurvivor();
  const state = ['x'.repeat(600_000)];
  const data = await saveAndLoad(old.snapshots).save(state);
  await persist(old as AnyStore, { snapshot: { position, config: joint, data } });
  await old.close();
  const survivor = await openSurvivor();
  await expect(seedStore(memoryStore() as never, survivor, voters)).rejects.toThrow(
    'seed a diskStore',
  );
  await seedStore(await open(), survivor, voters);
  await survivor.close();
  const seeded = await open();
  onTestFinished(() => seeded.close());
  expect(seeded.recovered.snapshot?.data).toEqual(data);
  expect(await saveAndLoad(seeded.snapshots).load(data)).toEqual(state);
});

describe('the id of the new cluster', () => {
  const inMemory = () => stores.memoryStore() as unknown as Open;
  async function idOf(source: unknown, ids = voters): Promise<number | undefined> {
    const disk = new MemoryDisk();
    await seedStore(memoryStore(disk), source as AnyStore, ids);
    return disk.recovered.clusterId;
  }
  const logWith = (command: unknown) =>
    entriesOf(position, [
      { type: 'term', term: 4 },
      { type: 'command', command },
    ]);
  const snapshot = { ...backup, config };

  it('is the same for equal sources, whichever store has them', async () => {
    const ids = new Set<unknown>();
    for (const create of Object.values(stores)) {
      const open = await filled(create() as unknown as Open, { snapshot, entries: logWith([1]) });
      ids.add(await idOf(await opened(open)));
    }
    expect([...ids]).toEqual([expect.any(Number)]);
    expect(await idOf({ position, data: { a: 1, b: 2 } }, ['a', 'd'])).toBe(
      await idOf({ position, data: { b: 2, a: 1 } }, ['d', 'a']),
    );
  });

  it('differs if the voters or any part of the source differ', async () => {
    const writes: Partial<StorageAction>[] = [
      { snapshot, entries: logWith([1]) },
      { snapshot, entries: logWith([2]) },
      { snapshot, entries: logWith([1]), hardState: { currentTerm: 7, votedFor: null } },
      { snapshot: { ...snapshot, data: { sum: 8 } }, entries: logWith([1]) },
    ];
    const sources = [
      backup,
      { ...backup, data: { sum: 8 } },
      { ...backup, position: { term: 3, index: 41 } },
      { ...backup, position: { term: 4, index: 40 } },
      ...(await Promise.all(writes.map(async (write) => opened(await filled(inMemory(), write))))),
    ];
    const ids = await Promise.all([idOf(backup, ['a']), ...sources.map((each) => idOf(each))]);
    expect(new Set(ids).size).toBe(ids.length);
  });

  it('follows from the content of a snapshot that is a file', async () => {
    const placeOf = (folder = newPlace()) => {
      return () => diskStore({ folder, cluster: 'c', node: 'a', commands: valueCodec() });
    };
    const ids: unknown[] = [];
    for (const letter of ['x', 'x', 'y']) {
      const [openSurvivor, open] = [placeOf(), placeOf()];
      const old = await openSurvivor();
      const data = await saveAndLoad(old.snapshots).save([letter.repeat(600_000)]);
      await persist(old as AnyStore, { snapshot: { position, config, data } });
      await old.close();
      await seedStore((await open()) as AnyStore, await opened(openSurvivor as Open), voters);
      ids.push((await opened(open as Open)).recovered.clusterId);
    }
    expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 0, 2]);
  });
});

it('cursors grow safely over 400 seeds, and a seed without room is refused', async () => {
  let last = { term: 3, index: 1e12 };
  let seeds = 0;
  const seed = async (): Promise<void> => {
    const disk = new MemoryDisk();
    await seedStore(memoryStore(disk), { position: last, data: 0 }, voters);
    const next = { term: disk.recovered.currentTerm + 1, index: last.index + 1 };
    expect(shownPosition(next).index).toBe(shownPosition(last).index + 1e9 + 1);
    expect(Number.isSafeInteger(shownPosition(next).index * 4096)).toBe(true);
    last = next;
  };
  await expect(async () => {
    for (; seeds < 1000; seeds += 1) await seed();
  }).rejects.toThrow('no room for higher cursors');
  expect(seeds).toBeGreaterThan(400);
});

it.each([
  ['a seed without an id', 3 + 2 ** 20],
  ['rxraft restore', startPosition({ ...position, time: '2025-01-01' }).term],
])('the positions after %s are shown as they are', (_, term) => {
  expect(shownPosition({ term, index: 50 })).toEqual({ term, index: 50 });
});
