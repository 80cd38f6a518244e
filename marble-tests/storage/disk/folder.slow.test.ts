/** A folder: who may use it, and which files it has. */
import { link, mkdir, readdir, readlink, stat, writeFile } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { rejectForeignFolder, removeInSteps } from '../../../adapters/storage/disk/folder.js';
import { ownerOf } from '../../../adapters/storage/disk/log-recovery.js';
import type { Store } from '../../../adapters/storage/store.js';
import type { Bytes } from '../../../adapters/tools/testing/storage-model.js';
import { Run } from '../../clusters/processes/cluster.js';
import type { Recovered } from '../../../lib/config.js';
import type { LogPosition } from '../../../lib/position.js';
import { history, newFolder, openAt, opened, optionsAt, whole, written } from './history.js';
import { fileMethods, RecordedDisk } from './recorded-disk.js';

/** The inodes of the files and folders that are synced while a store is opened. */
async function syncedBy(open: () => Promise<Store<Bytes, Bytes>>): Promise<number[]> {
  const methods = await fileMethods();
  const { sync } = methods;
  const synced: number[] = [];
  const spy = vi.spyOn(methods, 'sync').mockImplementation(async function (this: FileHandle) {
    synced.push((await this.stat()).ino);
    await sync.call(this);
  });
  try {
    await (await open()).close();
  } finally {
    spy.mockRestore();
  }
  return synced;
}

describe('the lock', () => {
  it('refuses a second store until the first is closed (G10)', async () => {
    const folder = newFolder();
    const store = await openAt(folder);
    await expect(openAt(folder)).rejects.toMatchObject({ name: 'StoreError', reason: 'locked' });
    await expect(openAt(folder)).rejects.toThrow(folder);
    await store.close();
    await (await openAt(folder)).close();
    expect((await readdir(folder)).filter((name) => /^lock/.test(name))).toEqual([]);
  });

  it('of another process ends with it, also when it is killed (G10)', async () => {
    const folder = await written(newFolder());
    const path = join(folder, 'lock-0123456789abcdef');
    const program = `
      const server = require('node:net').createServer();
      server.listen(${JSON.stringify(path)}, () => console.log('held'));
    `;
    const holder = new Run([program], { program: '-e' });
    try {
      await holder.waitForOutput(/held/);
      await expect(openAt(folder)).rejects.toMatchObject({ reason: 'locked' });
    } finally {
      await holder.stop();
    }
    expect(await readdir(folder)).toContain('lock-0123456789abcdef');
    expect(await opened(folder)).toEqual(whole);
    expect(await readdir(folder)).not.toContain('lock-0123456789abcdef');
  });

  it('is held by at most one of many stores that open the folder together', async () => {
    const folder = await written(newFolder());
    for (let round = 0; round < 5; round += 1) {
      const stores = await Promise.allSettled(Array.from({ length: 8 }, () => openAt(folder)));
      const holders = stores.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
      expect(holders.length).toBeLessThan(2);
      for (const store of holders) await store.close();
    }
    expect(await opened(folder)).toEqual(whole);
  });

  it('works in a folder whose path is longer than that of a socket', async () => {
    const folder = join(newFolder(), 'a'.repeat(100), 'b'.repeat(100));
    const store = await openAt(folder);
    await expect(openAt(folder)).rejects.toMatchObject({ reason: 'locked' });
    await store.close();
  });
});

describe('a folder', () => {
  it('belongs to one node of one cluster: others are refused, and change nothing', async () => {
    const folder = await written(newFolder());
    expect(await ownerOf(folder)).toEqual({ cluster: 'acceptance', node: 'a' });
    for (const [owner, hint] of [
      [{ node: 'b' }, 'give every node a store of its own'],
      [{ node: 'b', cluster: 'other' }, 'give every node a store of its own'],
      [{ cluster: 'other' }, 'use the cluster name "acceptance"'],
    ] as const) {
      const refused = openAt(folder, owner);
      await expect(refused).rejects.toMatchObject({ name: 'StoreError', reason: 'foreign' });
      await expect(refused).rejects.toThrow('it belongs to node "a" of cluster "acceptance"');
      await expect(refused).rejects.toThrow(hint);
    }
    expect(await opened(folder)).toEqual(whole);
  });

  it('with other files is refused; `lost+found` does not count', async () => {
    const folder = newFolder();
    expect(await ownerOf(folder)).toBeNull();
    await mkdir(join(folder, 'lost+found'), { recursive: true });
    await rejectForeignFolder(folder);
    await (await openAt(folder)).close();
    const other = newFolder();
    await mkdir(other);
    await writeFile(join(other, 'letter.txt'), '');
    await expect(openAt(other)).rejects.toMatchObject({ reason: 'foreign' });
    await expect(openAt(other)).rejects.toThrow('letter.txt');
    expect(await readdir(other)).toEqual(['letter.txt']);
  });

  it('that has lost votes or entries is recovered with a later term and generation (G11)', async () => {
    const folder = await written(newFolder());
    const reopened = async (lostPosition: LogPosition | null): Promise<Recovered> => {
      const store = await diskStore(optionsAt(folder));
      await store.setLostPosition(lostPosition);
      await store.close();
      const again = await diskStore(optionsAt(folder));
      await again.close();
      return again.recovered;
    };
    const { currentTerm, generation } = await reopened(null);
    const lostPosition = { term: currentTerm + 1, index: 20 };
    const lost = await reopened(lostPosition);
    expect(lost).toMatchObject({ currentTerm: currentTerm + 1, votedFor: null, lostPosition });
    // A lost folder that returns must be recognized, however often the node had started with it.
    expect(lost.generation).toBeGreaterThan(generation + 1000);
    const next = { term: currentTerm, index: 30 };
    expect(await reopened(next)).toMatchObject({
      ...lost,
      generation: expect.any(Number) as number,
      lostPosition: next,
    });
    expect(await reopened(null)).not.toHaveProperty('lostPosition');
  });

  it('that is new survives a power loss: its parents are synced (G5)', async () => {
    const first = newFolder();
    const parents = [join(first, 'deep'), first, dirname(first)];
    const synced = await syncedBy(() => openAt(join(first, 'deep', 'er')));
    for (const parent of parents) expect(synced).toContain((await stat(parent)).ino);
  });

  it('and its data can be read by this user only', async () => {
    const folder = newFolder();
    await written(folder);
    const data = (await readdir(folder)).filter((name) => /^(log|snapshot)-/.test(name));
    expect(data.length).toBeGreaterThan(1);
    for (const name of ['.', ...data]) {
      expect((await stat(join(folder, name))).mode & 0o077, name).toBe(0);
    }
  });

  it('is synced when it is opened: a killed run may have written without a sync', async () => {
    const segmentBytes = 1 << 16;
    const folder = await written(newFolder(), history, { segmentBytes });
    const synced = await syncedBy(() => openAt(folder, { segmentBytes }));
    expect(synced).toContain((await stat(join(folder, 'log-0000000001'))).ino);
  });

  it('that can not be read gives a StoreError; an invalid node id is refused', async () => {
    const file = newFolder();
    await writeFile(file, 'a file');
    await expect(openAt(file)).rejects.toMatchObject({ name: 'StoreError', reason: 'failed' });
    await expect(openAt(file)).rejects.toThrow(file);
    await expect(openAt(newFolder(), { node: '' })).rejects.toMatchObject({ field: 'node' });
    const unnamed = openAt(newFolder(), { cluster: undefined as never });
    await expect(unnamed).rejects.toMatchObject({ field: 'cluster' });
  });

  it('has no open files after the store was closed or refused (I15)', async () => {
    const folder = await written(newFolder());
    await openAt(folder, { node: 'b' }).catch(() => undefined);
    // Only Linux has this folder.
    const files = await readdir('/proc/self/fd').catch(() => []);
    const links = files.map((each) => readlink(`/proc/self/fd/${each}`).catch(() => ''));
    expect((await Promise.all(links)).filter((each) => each.startsWith(folder))).toEqual([]);
  });

  it('loses the segments and the snapshots that a newer snapshot covers', async () => {
    const folder = newFolder();
    // Each write has a segment of its own.
    await written(folder, history, { segmentBytes: 1 });
    const names = (await readdir(folder)).sort();
    expect(names).toEqual([
      'acknowledged',
      expect.stringMatching(/^identity-/),
      // Entries 9 and 10, the snapshot at 9, entry 11, and the vote.
      ...['log-0000000009', 'log-0000000010', 'log-0000000011', 'log-0000000012'],
      expect.stringMatching(/^snapshot-[0-9a-f]{64}$/),
    ]);
    expect(await opened(folder)).toEqual(whole);
  });
});

describe('a large file', () => {
  async function largeFile(): Promise<string> {
    const folder = newFolder();
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'large'), new Uint8Array(10 << 20));
    return join(folder, 'large');
  }

  it('is freed in steps, after its deletion is durable', async () => {
    const [path, disk] = [await largeFile(), new RecordedDisk()];
    await disk.record(() => removeInSteps(path));
    expect(disk.events.slice(1)).toMatchObject([
      { type: 'remove', name: 'large' },
      { type: 'durable', events: [{ type: 'create' }, { type: 'remove' }] },
      { type: 'resize', size: 6 << 20 },
      { type: 'resize', size: 2 << 20 },
    ]);
  });

  it('keeps its content if it has a hard link', async () => {
    const path = await largeFile();
    await link(path, `${path}.copy`);
    await removeInSteps(path);
    expect(await readdir(dirname(path))).toEqual(['large.copy']);
    expect(await stat(`${path}.copy`)).toMatchObject({ size: 10 << 20 });
  });

  it('is deleted even if it can not be freed in steps', async () => {
    const path = await largeFile();
    const truncate = vi.spyOn(await fileMethods(), 'truncate').mockRejectedValue(new Error('EIO'));
    await removeInSteps(path).finally(() => truncate.mockRestore());
    expect(await readdir(dirname(path))).toEqual([]);
  });
});
