/** The data of release 0.1, and of its import paths in 0.8, written by their own code. */
import 'fake-indexeddb/auto';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { ignoreElements } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { migrate } from '../../adapters/tools/cli/migrate/migrate.js';
import * as recipes from '../../adapters/node/recipes/index.js';
import { customReplica } from '../../adapters/node/reducer/custom-replica.js';
import type { Replica } from '../../adapters/node/reducer/options.js';
import type { VersionedReducer } from '../../adapters/node/reducer/state/versions.js';
import { withStoppedNode } from '../../adapters/node/server/new-cluster.js';
import { replica } from '../../adapters/node/reducer/replica.js';
import { setDataAside } from '../../adapters/tools/cli/restore/resync.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { indexedDbStore } from '../../adapters/storage/indexed-db-store.js';
import type { Store } from '../../adapters/storage/store.js';
import { cleanUp, temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { count, counter, expectCounted, oldCounter } from './first-counter.js';
import { first, releases, second, type Version } from './versions.js';

const files = vi.hoisted(() => ({ beforeCall: (): void => undefined }));

vi.mock('node:fs/promises', async (load) => {
  const real = await load<Record<string, (...args: unknown[]) => unknown>>();
  const hooked = { ...real };
  for (const name of ['open', 'mkdir', 'copyFile', 'rename', 'rm', 'rmdir']) {
    hooked[name] = (...args) => {
      files.beforeCall();
      return real[name]?.(...args);
    };
  }
  return hooked;
});

afterEach(cleanUp);

type Bytes = Uint8Array;
type Recipes = typeof recipes;

/** The last release with the import paths of 0.1. */
const last = releases.find(({ number }) => number === '0.8') as Version;

async function firstPathsOf(version: Version) {
  const folder = join(version.folder, 'dist/adapters', version === first ? '' : 'compat/paths');
  const load = async <Module>(name: string) => (await import(`${folder}/${name}.js`)) as Module;
  return {
    ...(await load<{ replica: typeof replica }>('replica')),
    ...(await load<{ bareReplica: typeof customReplica }>('bare-replica')),
    ...(await load<{ levelStore: (at: object) => Promise<Store<Bytes, Bytes>> }>('level-store')),
    ...(await load<{ indexedDbStore: typeof indexedDbStore }>('idb-store')),
    ...(await load<Pick<Recipes, 'locks'>>('recipes/locks')),
    ...(await load<Pick<Recipes, 'jobs'>>('recipes/jobs')),
    ...(await load<Pick<Recipes, 'rates'>>('recipes/rate-lease')),
    ...(await load<Pick<Recipes, 'settings'>>('recipes/settings')),
    ...(await load<Pick<Recipes, 'withEffects'>>('recipes/effects')),
    ...(await load<Pick<Recipes, 'slices'>>('recipes/slices')),
  };
}

const old = await firstPathsOf(first);
const writers = [
  ['0.1', old],
  ['0.8', await firstPathsOf(last)],
] as const;
const place = { cluster: 'replica', node: 'a', commands: byteCodec, snapshots: byteCodec };

async function contentOf<S>(opening: Promise<Store<Uint8Array, S>>) {
  const store = await opening;
  await store.close();
  const { currentTerm, votedFor, entries, snapshot } = store.recovered;
  return { currentTerm, votedFor, entries, position: snapshot?.position, config: snapshot?.config };
}

const digits = {
  encode: (value: number) => Buffer.from(String(value)),
  decode: (bytes: Uint8Array) => Number(Buffer.from(bytes).toString()),
};

it.each([
  ['default', {}],
  ['custom', { commands: digits, results: digits, states: digits }],
])('a replica with %s codecs keeps its state and its answers', async (_, codecs) => {
  const options = await oldCounter(codecs);
  await migrate(options.folder);
  await expectCounted(replica(options));
  expect(await migrate(options.folder)).toBeNull();
  await expectCounted(replica(options));
});

it('a node, resync and recover name the command, and change nothing', async () => {
  const options = await oldCounter();
  const { folder } = options;
  const names = readdirSync(folder);
  const advice = `rxraft migrate --data ${folder}`;
  const node = replica({ ...options, onWarning: () => undefined });
  await expect(node.read((sum) => sum)).rejects.toThrow(advice);
  await expect(node.stop()).rejects.toThrow(advice);
  await expect(setDataAside(folder)).rejects.toThrow(advice);
  await expect(withStoppedNode(folder, async () => null)).rejects.toThrow(advice);
  expect(readdirSync(folder)).toEqual(names);
});

it('a kill before any file operation loses nothing, and never leaves two usable stores', async () => {
  const { folder } = await oldCounter();
  const expected = await contentOf(old.levelStore({ ...place, folder }));
  // A copy has what a kill at that moment would leave.
  const copies = new Map<string, string>();
  files.beforeCall = () => {
    const names = readdirSync(folder, { recursive: true }).join();
    if (copies.has(names)) return;
    const copy = temporaryFolder();
    cpSync(folder, copy, { recursive: true, filter: (path) => !statSync(path).isSocket() });
    copies.set(names, copy);
  };
  await migrate(folder).finally(() => (files.beforeCall = () => undefined));
  expect(copies.size).toBeGreaterThan(12);
  expect(expected.position?.index).toBeGreaterThan(0);
  for (const copy of copies.values()) {
    const at = { ...place, folder: copy };
    const before = await contentOf(old.levelStore(at)).catch(() => null);
    const now = await contentOf(diskStore(at)).catch(String);
    if (before !== null) expect(before).toEqual(expected);
    if (before !== null || typeof now === 'string') expect(now).toContain('rxraft migrate');
    await migrate(copy);
    expect(await contentOf(diskStore(at))).toEqual(expected);
    const original = { ...place, folder: join(copy, 'before-migration') };
    expect(await contentOf(old.levelStore(original))).toEqual(expected);
  }
});

it('refuses a link out of the folder, and a new store that was never committed', async () => {
  const { folder } = await oldCounter();
  const original = join(folder, 'before-migration');
  symlinkSync(temporaryFolder(), original);
  await expect(migrate(folder)).rejects.toThrow('it is a link');
  for (const path of [original, join(folder, 'CURRENT')]) rmSync(path, { recursive: true });
  for (const path of [original, join(folder, 'migration.part')]) mkdirSync(path);
  await expect(migrate(folder)).rejects.toThrow('the file CURRENT of an interrupted migration');
  writeFileSync(join(original, 'CURRENT'), '');
  await expect(migrate(folder)).rejects.toThrow('an interrupted migration has lost its log');
});

type Home = 'replica()' | 'levelStore' | 'IndexedDB';

interface Program<State, Command> extends VersionedReducer<State, Command, unknown> {
  readonly snapshotEvery?: { readonly entries: number };
  readonly codecs?: object;
}

function stateOf<State, Command>(node: Replica<State, Command, unknown>): Promise<State> {
  return node.read((state) => state).finally(() => node.stop());
}

describe.each(writers)('written by %s', (number, writer) => {
  /** Runs the old program, migrates its data, and returns the function that starts a new one. */
  async function upgrade<State, Command>(
    home: Home,
    program: Program<State, Command>,
    use: (node: Replica<State, Command, unknown>) => Promise<unknown>,
  ) {
    vi.stubGlobal('navigator', { locks: fakeLocks() });
    const folder = temporaryFolder();
    const at = { ...place, folder, database: folder };
    const nodes = { a: (await freeAddresses(1)).join() };
    const common = { id: 'a', initialVoters: ['a'], onWarning: () => undefined };
    const bare = { ...common, network: ignoreElements() };
    const open = () => (home === 'IndexedDB' ? writer.indexedDbStore(at) : writer.levelStore(at));
    const before =
      home === 'replica()'
        ? writer.replica({ ...common, ...program, nodes, folder })
        : writer.bareReplica({ ...bare, ...program, store: open() });
    await use(before);
    await before.stop();
    if (home !== 'IndexedDB') await migrate(folder);
    return async <NewState>(next: Program<NewState, never>): Promise<NewState> => {
      if (home === 'replica()') return stateOf(replica({ ...common, ...next, nodes, folder }));
      const store = await (home === 'IndexedDB' ? indexedDbStore(at) : diskStore(at));
      try {
        return await stateOf(customReplica({ ...bare, ...next, store }));
      } finally {
        await store.close();
      }
    };
  }

  it('a bare replica on levelStore keeps its state and its answers', async () => {
    const at = { ...place, folder: temporaryFolder() };
    const options = { ...counter, initialVoters: ['a'], network: ignoreElements() };
    await count(writer.bareReplica({ ...options, store: writer.levelStore(at) }));
    await migrate(at.folder);
    await expectCounted(customReplica({ ...options, store: diskStore(at) }));
  });

  it('IndexedDB opens without a migration', async () => {
    vi.stubGlobal('navigator', { locks: fakeLocks() });
    const at = { ...place, database: number };
    const options = { ...counter, initialVoters: ['a'], network: ignoreElements() };
    await count(writer.bareReplica({ ...options, store: writer.indexedDbStore(at) }));
    await expectCounted(customReplica({ ...options, store: indexedDbStore(at) }));
  });

  it.each([5, 1000])('recipes keep their data, with a snapshot every %i', async (entries) => {
    const partsOf = ({ locks, jobs, rates, settings, withEffects }: typeof writer | Recipes) => ({
      locks,
      jobs,
      rates,
      settings,
      sum: withEffects(counter, () => true),
    });
    let token: unknown;
    let kept: object = {};
    const program = { ...writer.slices(partsOf(writer)), snapshotEvery: { entries } };
    const open = await upgrade('replica()', program, async ({ dispatch, read }) => {
      for (const round of [1, 2, 3]) {
        const lock = { type: 'acquire', name: 'l', owner: `${round}`, now: 10 * round, forMs: 5 };
        token = await dispatch({ slice: 'locks', command: lock });
        await dispatch({ slice: 'jobs', command: { job: 'j', firing: round } });
        await dispatch({ slice: 'rates', command: { key: 'r', window: 4, want: 2, limit: 5 } });
        await dispatch({ slice: 'settings', command: { name: 's', value: round, version: null } });
        await dispatch({ slice: 'sum', command: { type: 'do', command: round } });
      }
      kept = await read(({ settings, sum }) => ({ settings, sum }));
    });
    await expect(open(recipes.slices(partsOf(recipes)))).rejects.toThrow('fromFirstRecipes');
    const expected = {
      ...kept,
      locks: { l: { owner: '3', token, renewed: token, forMs: 10_000 } },
      jobs: { j: [0, 1, 2, 3] },
      rates: { r: { window: 4, ageMs: 0, leased: 5 } },
    };
    expect(await open(recipes.fromFirstRecipes(partsOf(recipes)))).toEqual(expected);
    expect(await open(recipes.fromFirstRecipes(partsOf(recipes)))).toEqual(expected);
  });

  describe.each<Home>(['replica()', 'levelStore', 'IndexedDB'])('on %s', (home) => {
    type Items = { readonly items: number[] };
    const items = [1, 2, 3, 4, 5, 6];
    const pure = {
      initialState: { items: [] } as Items,
      reducer(state: Items, item: number) {
        if (item < 0) throw new TypeError('an item is not negative');
        return { state: { items: [...state.items, item] }, result: item as unknown };
      },
    };
    const fill = async ({ dispatch }: Replica<Items, number, unknown>) => {
      for (const item of [-1, ...items]) await dispatch(item).catch(() => null);
    };

    it('a reducer that changes its state in place is refused until it is pure', async () => {
      const inPlace = () => ({
        initialState: { items: [] } as Items,
        reducer(state: Items, item: number) {
          if (item > 0) state.items.push(item);
          if (item > 0) return { state, result: item };
          throw new TypeError('an item is not negative');
        },
      });
      const open = await upgrade(home, inPlace(), fill);
      await expect(open(inPlace())).rejects.toThrow('return a changed copy');
      await expect(open(inPlace())).rejects.toThrow('return a changed copy');
      expect(await open(pure)).toEqual({ items });
    });

    it('a result without an encoding is refused until it is plain', async () => {
      const reducer = (state: Items, item: number) => {
        const outcome = pure.reducer(state, item);
        return item === 4 ? { ...outcome, result: Symbol() } : outcome;
      };
      const open = await upgrade(home, { ...pure, reducer }, fill);
      await expect(open({ ...pure, reducer })).rejects.toThrow('return plain values');
      await expect(open({ ...pure, reducer })).rejects.toThrow('return plain values');
      // The marks of 0.8 have the old result.
      const allowReplayDifferences = number === '0.8';
      expect(await open({ ...pure, allowReplayDifferences })).toEqual({ items });
      expect(await open(pure)).toEqual({ items });
    });

    it('such a command with a request id has always failed, and stays without effect', async () => {
      const reducer = (state: Items, item: number) => {
        const outcome = pure.reducer(state, item);
        return item === 9 ? { ...outcome, result: Symbol() } : outcome;
      };
      const open = await upgrade(home, { ...pure, reducer }, async (node) => {
        await expect(node.dispatch(9, { requestId: 'nine' })).rejects.toThrow('encoded');
        await fill(node);
      });
      expect(await open({ ...pure, reducer })).toEqual({ items });
    });

    it('a state with a class is refused until codecs.states makes it plain', async () => {
      class Basket {
        constructor(readonly items: number[]) {}
      }
      const encode = (state: Items) => Uint8Array.of(0, ...state.items);
      const withClass = {
        initialState: new Basket([]),
        reducer(state: Items, item: number) {
          return { state: new Basket(pure.reducer(state, item).state.items), result: item };
        },
        snapshotEvery: { entries: 5 },
        codecs: { states: { encode, decode: (bytes: Bytes) => new Basket([...bytes.slice(1)]) } },
      };
      const open = await upgrade(home, withClass, fill);
      await expect(open(withClass)).rejects.toThrow(/initialState.*plain/);
      // 0.8 may stop before its snapshot is written.
      if (number === '0.1') await expect(open(pure)).rejects.toThrow('give the codecs.states');
      const states = { encode, decode: (bytes: Bytes) => ({ items: [...bytes.slice(1)] }) };
      expect(await open({ ...pure, codecs: { states } })).toEqual({ items });
    });
  });
});

it.each([
  ['a result without an encoding', () => ({ state: { sum: -1 }, result: Symbol() })],
  ['a change in place', (state: object) => ({ state: Object.assign(state, { sum: -1 }) })],
])('a database of 0.2, which has no marks either, opens after %s', async (_, fail) => {
  vi.stubGlobal('navigator', { locks: fakeLocks() });
  const at = { ...place, database: temporaryFolder() };
  const program = {
    id: 'a',
    initialVoters: ['a'],
    network: ignoreElements(),
    initialState: { sum: 0 },
    reducer: (state: { sum: number }, by: number) =>
      by < 0 ? (fail(state) as never) : { state: { sum: state.sum + by }, result: null },
  };
  type Old = { customReplica: typeof customReplica; indexedDbStore: typeof indexedDbStore };
  const store = (await second.import<Old>('rxraft/storage/indexed-db')).indexedDbStore(at);
  const writer = await second.import<Old>('rxraft/replica/custom');
  const before = writer.customReplica({ ...program, store: await store });
  await before.dispatch(40);
  await expect(before.dispatch(-1)).rejects.toMatchObject({ name: 'CommandFailed' });
  await before.dispatch(2);
  await before.stop();
  const node = customReplica({ ...program, store: await indexedDbStore(at) });
  expect(await stateOf(node)).toEqual({ sum: 42 });
});
