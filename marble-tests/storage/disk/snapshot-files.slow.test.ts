import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import timers from 'node:timers/promises';
import { lastValueFrom, of } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { isSnapshotLost } from '../../../adapters/codec/snapshot-store.js';
import type { DiskStore, SnapshotFile } from '../../../adapters/storage/disk/disk-store.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import type { Bytes } from '../../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../../lib/cluster-config.js';
import { readSnapshot, writeSnapshot } from './byte-snapshots.js';
import { newFolder, optionsAt } from './history.js';
import { fileMethods } from './recorded-disk.js';

const bytes = Uint8Array.from({ length: 10_000 }, (_, at) => (at * 31 + (at >> 8)) & 255);

const filesIn = async (folder: string) =>
  (await readdir(folder)).filter((name) => name.startsWith('snapshot'));

const actionOf = (sequence: number, index: number, data: SnapshotFile) => ({
  type: 'persist' as const,
  sequence,
  hardState: null,
  entries: null,
  snapshot: { position: { term: 0, index }, config: clusterOf(['a']), data },
});

async function piecesOf(store: DiskStore<Bytes>, file: SnapshotFile, from = 0): Promise<number[]> {
  const lengths: number[] = [];
  for await (const piece of store.snapshots.read(file, from)) lengths.push(piece.length);
  return lengths;
}

it('a snapshot has the same value on every node, and is read from any piece on', async () => {
  const stores = await Promise.all([1, 2].map(() => diskStore(optionsAt(newFolder()))));
  const files = await Promise.all(
    stores.map(({ snapshots }) => writeSnapshot(snapshots, bytes, 3000)),
  );
  const [store, file] = [stores[0] as DiskStore<Bytes>, files[0] as SnapshotFile];
  expect(files[1]).toEqual(file);
  expect(file).toMatchObject({ pieces: 4, bytes: 10_000 });
  expect(await readSnapshot(store, file)).toEqual(bytes);
  expect(await piecesOf(store, file, 2)).toEqual([3000, 1000]);
  expect(await piecesOf(store, file, 4)).toEqual([]);
  const other = await writeSnapshot(store.snapshots, bytes, 5000);
  expect(other.digest).not.toBe(file.digest);
  await Promise.all(stores.map((each) => each.close()));
});

it('an aborted snapshot leaves no file, an unfinished one until the store is opened', async () => {
  const folder = newFolder();
  const store = await diskStore(optionsAt(folder));
  const aborted = store.snapshots.create();
  await aborted.write(bytes);
  const unfinished = store.snapshots.create();
  await unfinished.write(bytes);
  expect(await filesIn(folder)).toHaveLength(2);
  await aborted.abort();
  expect(await filesIn(folder)).toHaveLength(1);
  await writeSnapshot(store.snapshots, bytes);
  await store.close();
  await (await diskStore(optionsAt(folder))).close();
  expect(await filesIn(folder)).toEqual([]);
  await unfinished.abort();
});

it('a replaced snapshot is read to its end and then freed in steps; an unused one stays', async () => {
  const folder = newFolder();
  const store = await diskStore(optionsAt(folder));
  const write = (value: number) =>
    writeSnapshot(store.snapshots, new Uint8Array(10 << 20).fill(value), 3 << 20);
  const [first, second, next] = [await write(1), await write(2), await write(3)];
  const reading = store.snapshots.read(first)[Symbol.asyncIterator]();
  await reading.next();
  const actions = [actionOf(1, 1, first), actionOf(2, 2, second)];
  await lastValueFrom(of(...actions).pipe(store.storage));
  // Publishing waits for deletions, so this write ends after them.
  await write(3);
  const truncate = vi.spyOn(await fileMethods(), 'truncate');
  onTestFinished(() => truncate.mockRestore());
  const lengths: number[] = [];
  for await (const { length } of { [Symbol.asyncIterator]: () => reading }) lengths.push(length);
  expect(lengths).toEqual([3 << 20, 3 << 20, 1 << 20]);
  await expect.poll(() => truncate.mock.calls).toHaveLength(2);
  await expect(piecesOf(store, first)).rejects.toMatchObject({ reason: 'missing' });
  expect(await piecesOf(store, first).catch(isSnapshotLost)).toBe(false);
  expect(await piecesOf(store, second)).toHaveLength(4);
  expect(await piecesOf(store, next)).toHaveLength(4);
  await store.close();
  expect(await filesIn(folder)).toHaveLength(2);
});

it('any damage of a snapshot is noticed when it is read, with its place (C10)', async () => {
  const folder = newFolder();
  const store = await diskStore(optionsAt(folder));
  const file = await writeSnapshot(store.snapshots, bytes.subarray(0, 300), 100);
  await lastValueFrom(of(actionOf(1, 1, file)).pipe(store.storage));
  const path = join(folder, `snapshot-${file.digest}`);
  const whole = await readFile(path);
  for (let at = 0; at < whole.length; at += 1) {
    const flipped = Buffer.from(whole);
    flipped[at] = (flipped[at] ?? 0) ^ (1 << (at % 8));
    for (const bad of [flipped, whole.subarray(0, at)]) {
      await writeFile(path, bad);
      await expect(piecesOf(store, file), `byte ${at}`).rejects.toMatchObject({
        reason: 'damaged',
      });
    }
  }
  await expect(piecesOf(store, file)).rejects.toThrow(path);
  await store.close();
  await expect(diskStore(optionsAt(folder))).rejects.toMatchObject({ reason: 'damaged' });
  await rm(path);
  await expect(diskStore(optionsAt(folder))).rejects.toMatchObject({ reason: 'missing' });
  await writeFile(path, whole);
  await (await diskStore(optionsAt(folder))).close();
});

it.each([
  ['idle', 0, 0],
  ['in use', 1000, 12],
  ['growing fast', 1 << 20, 0],
  ['calm after a burst', 1000, 3, 60 << 20],
])(
  'while the log is %s, with %i bytes per piece, a snapshot of 12 pieces pauses %i times',
  async (_, bytesPerPiece, pauses, burstBytes = 0) => {
    const store = await diskStore(optionsAt(newFolder()));
    const pause = vi.spyOn(timers, 'setTimeout');
    syncBuiltinESMExports();
    onTestFinished(() => {
      pause.mockRestore();
      syncBuiltinESMExports();
    });
    const writer = store.snapshots.create();
    for (let piece = 1; piece <= 12; piece += 1) {
      Object.assign(store.snapshots, { logBytes: burstBytes + piece * bytesPerPiece });
      await writer.write(new Uint8Array(1 << 20));
    }
    expect(pause).toHaveBeenCalledTimes(pauses);
    await store.close();
  },
);

it.each([
  ['idle', 0, 3],
  ['in use', 1000, 9],
  ['growing fast', 1 << 20, 3],
])(
  'while the log is %s, with %i bytes per piece, a snapshot of 3 MiB syncs %i times',
  async (_, bytesPerPiece, syncs) => {
    const store = await diskStore(optionsAt(newFolder()));
    const sync = vi.spyOn(await fileMethods(), 'datasync');
    onTestFinished(() => sync.mockRestore());
    const writer = store.snapshots.create();
    for (let piece = 1; piece <= 12; piece += 1) {
      Object.assign(store.snapshots, { logBytes: piece * bytesPerPiece });
      await writer.write(new Uint8Array(256 << 10));
    }
    expect(sync).toHaveBeenCalledTimes(syncs);
    await store.close();
  },
);

it('a snapshot stops pausing when the log has been idle for 200 ms', async () => {
  const store = await diskStore(optionsAt(newFolder()));
  const pause = vi.spyOn(timers, 'setTimeout').mockResolvedValue(undefined);
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const writer = store.snapshots.create();
  Object.assign(store.snapshots, { logBytes: 1000 });
  for (const ms of [0, 100, 200, 300]) {
    now.mockReturnValue(ms);
    await writer.write(new Uint8Array(1 << 20));
  }
  expect(pause).toHaveBeenCalledTimes(2);
  await store.close();
});

it.each([
  ['is ahead of a snapshot', 70 << 20, 0, true],
  ['has grown little', 10 << 20, 0, false],
  ['is ahead of an interrupted transfer', 70 << 20, 2000, false],
])('whether a write waits if the log %s', async (_, logBytes, idleMs, waits) => {
  const store = await diskStore(optionsAt(newFolder()));
  const pause = vi.spyOn(timers, 'setTimeout');
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  store.snapshots.create();
  Object.assign(store.snapshots, { logBytes });
  now.mockReturnValue(idleMs);
  const hardState = { currentTerm: 1, votedFor: null };
  const write = { type: 'persist', sequence: 1, hardState, entries: null, snapshot: null } as const;
  await lastValueFrom(of(write).pipe(store.storage));
  expect(pause.mock.calls.length > 0).toBe(waits);
  await store.close();
});
