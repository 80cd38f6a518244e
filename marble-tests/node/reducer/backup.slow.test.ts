/** `backup()` of a running replica, and the new cluster that `seedStore` makes from it. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { first, firstValueFrom, lastValueFrom, ReplaySubject } from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { byteCodec } from '../../../adapters/codec/values.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { observe } from '../../../adapters/node/reducer/observe.js';
import type { Replica, ReplicaBackup } from '../../../adapters/node/reducer/replica.js';
import {
  ConfigError,
  ReducerVersionError,
  replica,
} from '../../../adapters/node/reducer/replica.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { seedStore } from '../../../adapters/storage/index.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { freeAddresses } from '../../free-addresses.js';

type Bytes = Uint8Array;
type Notes = readonly string[];
type Node = Replica<Notes, string, number>;
type Kind = keyof typeof kinds;

const firstVersion = {
  initialState: [] as Notes,
  reducer: (notes: Notes, note: string, at: { readonly index: number }) => ({
    state: [...notes, note],
    result: at.index,
  }),
};
const secondVersion = {
  ...firstVersion,
  initialState: ['v2'] as Notes,
  version: 2,
  previous: firstVersion,
  migrate: (notes: Notes): Notes => ['v2', ...notes],
};
const patient = { timeoutMs: 20_000, onWarning: () => undefined };

let root: string;
let running: Node[];
let disks: Map<string, MemoryDisk<Bytes, Bytes>>;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'backup-'));
  running = [];
  disks = new Map();
});
afterEach(async () => {
  await stopAll();
  await rm(root, { recursive: true, force: true });
});

async function stopAll(): Promise<void> {
  await Promise.allSettled(running.splice(0).map((node) => node.stop()));
}

const placeOf = (cluster: string, id: string) => ({ folder: join(root, cluster, id), cluster, id });

function inMemory(cluster: string, id: string) {
  const disk = disks.get(cluster + id) ?? new MemoryDisk<Bytes, Bytes>();
  disks.set(cluster + id, disk);
  return memoryStore(disk);
}

/** The store that each kind of node is seeded through. */
const kinds = {
  replica: (cluster: string, id: string) =>
    diskStore({ ...placeOf(cluster, id), commands: byteCodec }),
  'customReplica on disk': (cluster: string, id: string) => diskStore(placeOf(cluster, id)),
  'customReplica in memory': inMemory,
};

async function start(
  kind: Kind,
  cluster: string,
  ids: readonly string[],
  program: typeof firstVersion = secondVersion,
): Promise<[Node, ...Node[]]> {
  const addresses = await freeAddresses(ids.length);
  const nodes = Object.fromEntries(ids.map((id, at) => [id, addresses[at] ?? '']));
  const network = memoryNetwork<Bytes, Bytes>();
  const options = { ...program, ...patient, initialVoters: ids };
  const started = ids.map((id) =>
    kind === 'replica'
      ? replica({ ...options, ...placeOf(cluster, id), nodes })
      : customReplica({
          ...options,
          id,
          store: kinds[kind](cluster, id),
          network: network.node(id),
        }),
  );
  running.push(...started);
  return started as [Node, ...Node[]];
}

async function seed(kind: Kind, backup: ReplicaBackup, ids: readonly string[]): Promise<void> {
  for (const id of ids)
    await seedStore<Bytes, unknown>((await kinds[kind]('new', id)) as never, backup, ids);
}

async function backupOfOne(): Promise<ReplicaBackup> {
  const [node] = await start('customReplica in memory', 'old', ['a']);
  await firstValueFrom(node.status$.pipe(first(({ version }) => version === 2)));
  return node.backup();
}

it.each<[Kind, Kind]>([
  ['replica', 'replica'],
  ['replica', 'customReplica on disk'],
  ['customReplica on disk', 'customReplica in memory'],
  ['customReplica in memory', 'replica'],
])('a backup of %s restores as %s, with its version and request ids', async (from, to) => {
  const [old] = await start(from, 'old', ['a', 'b', 'c'], firstVersion);
  const long = 'x'.repeat(600_000);
  await old.dispatch(long);
  await stopAll();
  const [a, b = a] = await start(from, 'old', ['a', 'b', 'c']);
  await firstValueFrom(a.status$.pipe(first(({ version }) => version === 2)));
  await a.transferLeadership('a');
  const paid = await a.dispatch('paid', { requestId: 'once' });
  const backup = await b.backup();
  const lost = await a.dispatch('lost');
  await stopAll();

  expect(serialize(structuredClone(backup)).equals(serialize(backup))).toBe(true);
  const ids = ['a', 'x', 'y'];
  await seed(to, deserialize(serialize(backup)) as ReplicaBackup, ids);
  const [restored] = await start(to, 'new', ids);
  expect(await restored.dispatch('paid', { requestId: 'once' })).toBe(paid);
  expect(await restored.dispatch('later')).toBeGreaterThan(lost);
  await stopAll();
  for (const node of await start(to, 'new', ids)) {
    expect(await node.read((notes) => notes)).toEqual(['v2', long, 'paid', 'later']);
    expect((await firstValueFrom(node.status$)).version).toBe(2);
  }
});

it('observers follow a restored replica, and a node on its old folder ends', async () => {
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const ids = ['a', 'b', 'c'];
  // Both clusters have the same name and addresses.
  const run = (generation: string, id: string): Node => {
    const place = { ...placeOf(generation, id), cluster: 'new', nodes: { a, b, c } };
    const node = replica({ ...firstVersion, ...patient, ...place });
    running.push(node);
    return node;
  };
  const [old] = ids.map((id) => run('old', id)) as [Node];
  await old.dispatch('kept');
  const backup = await old.backup();
  await old.dispatch('lost');
  await Promise.all(running.map((node) => node.read(() => null)));
  const { state$ } = observe([a, b, c], { reducer: firstVersion.reducer, webSocket: WebSocket });
  const seen$ = new ReplaySubject<Notes>(1);
  const observing = state$.subscribe(seen$);
  onTestFinished(() => observing.unsubscribe());
  const seen = (note: string): Promise<Notes> =>
    firstValueFrom(seen$.pipe(first((notes) => notes.includes(note))));
  await seen('lost');
  await stopAll();
  await seed('replica', backup, ids);
  const [restored, , third] = ids.map((id) => run('new', id)) as [Node, Node, Node];
  await restored.dispatch('later');
  expect(await seen('later')).toEqual(['kept', 'later']);
  await third.stop();
  await expect(lastValueFrom(run('old', 'c').status$)).rejects.toThrow('another history');
  expect(await restored.read((notes) => notes)).toEqual(['kept', 'later']);
});

it('a program without the version of the backup ends', async () => {
  await seed('customReplica in memory', await backupOfOne(), ['a']);
  const [node] = await start('customReplica in memory', 'new', ['a'], firstVersion);
  await expect(node.started).rejects.toThrow(ReducerVersionError);
});

it.each<[string, (data: Bytes) => Bytes]>([
  ['incomplete', (data) => data.subarray(0, -1)],
  ['damaged', (data) => data.map((byte, at) => (at === data.length - 5 ? byte ^ 1 : byte))],
])('seedStore refuses a backup that is %s, and takes the whole one', async (_, change) => {
  const { position, data } = await backupOfOne();
  const store = inMemory('new', 'a');
  await expect(seedStore(store, { position, data: change(data) }, ['a'])).rejects.toEqual(
    new ConfigError('source', 'the backup is incomplete or damaged: use another one'),
  );
  await seedStore(store, { position, data: Buffer.from(data) }, ['a']);
  const [node] = await start('customReplica in memory', 'new', ['a']);
  expect(await node.read((notes) => notes)).toEqual(['v2']);
});

it.each<[Kind, Kind, string]>([
  ['replica', 'customReplica on disk', 'diskStore({ folder, cluster, id, commands: byteCodec })'],
  ['customReplica on disk', 'replica', 'it has the data of another kind of node'],
])('%s refuses a folder that was seeded for %s', async (kind, seeded, text) => {
  await seed(seeded, await backupOfOne(), ['a']);
  const [wrong] = await start(kind, 'new', ['a']);
  await expect(wrong.started).rejects.toThrow(text);
  await stopAll();
  const [right] = await start(seeded, 'new', ['a']);
  expect(await right.read((notes) => notes)).toEqual(['v2']);
});
