/** The data of release 0.1, written by its own code. */
import 'fake-indexeddb/auto';
import { cpSync, mkdirSync, readdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ignoreElements } from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { levelStore } from '../../adapters/compat/paths/level-store.js';
import { migrate } from '../../adapters/compat/level/migrate.js';
import { replica as firstReplica } from '../../adapters/compat/paths/replica.js';
import { locks } from '../../adapters/recipes/locks.js';
import { slices } from '../../adapters/recipes/slices.js';
import { customReplica } from '../../adapters/reducer/custom-replica.js';
import { withStoppedNode } from '../../adapters/server/new-cluster.js';
import { replica } from '../../adapters/reducer/replica.js';
import { setDataAside } from '../../adapters/server/resync.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { indexedDbStore } from '../../adapters/storage/indexed-db-store.js';
import type { Store } from '../../adapters/storage/store.js';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { programs } from '../compat/states.js';
import { freeAddresses } from '../free-addresses.js';
import { fakeLocks } from '../storage/fake-locks.js';
import { count, counter, expectCounted, oldCounter } from './first-counter.js';
import { current, first, type Version } from './versions.js';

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

const old = {
  ...(await first.import<{ replica: typeof replica }>('rxraft/adapters/replica')),
  ...(await first.import<{ bareReplica: typeof customReplica }>('rxraft/adapters/bare-replica')),
  ...(await first.import<{ levelStore: typeof levelStore }>('rxraft/adapters/level-store')),
  ...(await first.import<{ indexedDbStore: typeof indexedDbStore }>('rxraft/adapters/idb-store')),
};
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

it.each(programs)('a replica with %s keeps its state on the old path', async (_, create) => {
  const nodes = { a: (await freeAddresses(1)).join() };
  const options = { ...counter, nodes, folder: temporaryFolder() };
  const expected: number[] = [];
  for (const start of [old.replica as typeof firstReplica, firstReplica, firstReplica]) {
    const node = start({ ...options, ...create() });
    for (const item of [1, 2, 3, 4, 5]) await node.dispatch([item]);
    await expect(node.dispatch([0])).rejects.toMatchObject({ outcome: 'unknown' });
    expected.push(1, 2, 3, 4, 5, 0);
    expect(await node.read(({ items }) => items)).toEqual(expected);
    await node.stop();
    await migrate(options.folder);
  }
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
  await expect(migrate(folder)).rejects.toThrow('CURRENT');
});

it('IndexedDB and levelStore open without a migration', async () => {
  vi.stubGlobal('navigator', { locks: fakeLocks() });
  const at = { ...place, database: 'tabs', folder: temporaryFolder() };
  const options = { ...counter, initialVoters: ['a'], network: ignoreElements() };
  await count(old.bareReplica({ ...options, store: old.indexedDbStore(at) }));
  await expectCounted(customReplica({ ...options, store: indexedDbStore(at) }));
  await count(old.bareReplica({ ...options, store: old.levelStore(at) }));
  await expectCounted(customReplica({ ...options, store: levelStore(at) }));
});

/** An unchanged program with the recipes of the first release. */
async function startWithRecipes(
  version: Version,
  options: { folder: string; nodes: { a: string } },
) {
  const load = (name: string) =>
    version.import<typeof import('rxraft/recipes')>(`rxraft/adapters/recipes/${name}`);
  const parts = {
    locks: (await load('locks')).locks,
    jobs: (await load('jobs')).jobs,
    rates: (await load('rate-lease')).rates,
    settings: (await load('settings')).settings,
    sum: (await load('effects')).withEffects(counter, () => true),
  };
  const program = await version.import<{ replica: typeof replica }>('rxraft/adapters/replica');
  return program.replica({ ...counter, ...options, ...(await load('slices')).slices(parts) });
}

it('recipes keep their locks and tokens, jobs, rates, settings and due effects', async () => {
  const options = { folder: temporaryFolder(), nodes: { a: (await freeAddresses(1)).join() } };
  const before = await startWithRecipes(first, options);
  for (const round of [1, 2, 3, 4]) {
    const lock = { type: 'acquire', name: 'l', owner: `${round}`, now: 10 * round, forMs: 5 };
    await Promise.all([
      before.dispatch({ slice: 'jobs', command: { job: 'j', firing: round } }),
      before.dispatch({ slice: 'locks', command: lock }),
      before.dispatch({ slice: 'rates', command: { key: 'r', window: 1, want: 2, limit: 7 } }),
      before.dispatch({ slice: 'settings', command: { name: 's', value: round, version: null } }),
      before.dispatch({ slice: 'sum', command: { type: 'do', command: round } }),
    ]);
  }
  const expected = await before.read((state) => state);
  await before.stop();
  await migrate(options.folder);
  const mistaken = replica({
    id: 'a',
    ...options,
    ...slices({ locks }),
    onWarning: () => undefined,
  });
  await expect(mistaken.started).rejects.toThrow('rxraft/adapters/recipes');
  await expect(mistaken.stop()).rejects.toThrow('rxraft/adapters/recipes');
  const now = await startWithRecipes(current, options);
  expect(await now.read((state) => state)).toEqual(expected);
  await now.stop();
});
