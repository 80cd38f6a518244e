/** The documented rules of other systems, applied to the files and sockets of Linux. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { isCopy, saveIdentity } from '../../../adapters/storage/disk/copy-detection.js';
import type { SnapshotFile } from '../../../adapters/storage/disk/disk-store.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { lockFolder } from '../../../adapters/storage/disk/folder-lock.js';
import { rejectForeignFolder } from '../../../adapters/storage/disk/folder.js';
import { SnapshotFiles } from '../../../adapters/storage/disk/snapshot-files.js';
import { removeFile, renameFile, syncFolder } from '../../../adapters/storage/disk/system.js';
import { newFolder, optionsAt, written } from './history.js';

const { platform } = process;
const { open } = fs.promises;
const { createServer } = net;
const failure = (code: string): Error => Object.assign(new Error(code), { code });

/** Returns the paths of all sockets. */
function runOn(system: string): string[] {
  Object.defineProperty(process, 'platform', { value: system });
  const paths: string[] = [];
  vi.spyOn(net, 'createServer').mockImplementation(() => {
    const server = createServer((socket) => socket.destroy());
    const listen = server.listen.bind(server);
    return Object.assign(server, {
      listen: ({ path }: { path: string }, done: () => void) => {
        paths.push(path);
        const isPipe = path.startsWith('\\\\.\\pipe\\');
        if (system === 'win32' ? !isPipe : Buffer.byteLength(path) > 103) throw failure('EACCES');
        return listen({ path: isPipe ? `\0${path}` : path }, done);
      },
    });
  });
  vi.spyOn(fs.promises, 'open').mockImplementation(async (path, flags = 'r', mode) => {
    const file = await open(path, flags, mode);
    if (system === 'win32' && flags === 'r') file.sync = () => Promise.reject(failure('EPERM'));
    return file;
  });
  syncBuiltinESMExports();
  return paths;
}

function folderWith(...names: string[]): string {
  const folder = newFolder();
  fs.mkdirSync(folder, { recursive: true });
  for (const name of names) fs.writeFileSync(join(folder, name), '');
  return folder;
}

afterEach(() => {
  Object.defineProperty(process, 'platform', { value: platform });
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

it.each(['win32', 'darwin'])('%s: a long folder has one store, by any path', async (system) => {
  const parent = folderWith();
  const [folder, link] = [join(parent, 'é'.repeat(80)), join(parent, 'link')];
  runOn(system);
  await written(folder);
  fs.symlinkSync(folder, link);
  const store = await diskStore(optionsAt(folder));
  for (const path of [folder, link]) {
    await expect(lockFolder(path)).rejects.toMatchObject({ reason: 'locked' });
  }
  await store.close();
  expect(fs.readdirSync(folder).filter((name) => name.startsWith('lock'))).toEqual([]);
});

it('darwin: a held lock has no temporary files that a kill could leave', async () => {
  const paths = runOn('darwin');
  const store = await diskStore(optionsAt(join(newFolder(), 'x'.repeat(100))));
  expect(paths.map((path) => fs.existsSync(dirname(dirname(path))))).toEqual([false]);
  await store.close();
});

it('win32: a lock file counts only while another machine has it open', async () => {
  const folder = folderWith('lock-0');
  runOn('win32');
  vi.mocked(fs.promises.open).mockRejectedValueOnce(failure('EBUSY'));
  await expect(lockFolder(folder)).rejects.toMatchObject({ reason: 'locked' });
  await (await lockFolder(folder)).release();
});

it.each([
  ['win32', 'EIO'],
  ['linux', 'EPERM'],
])('%s: the sync of a folder reports %s', async (system, code) => {
  runOn(system);
  vi.mocked(fs.promises.open).mockRejectedValueOnce(failure(code));
  await expect(syncFolder(folderWith())).rejects.toThrow(code);
});

it('win32: renames and deletions wait for a virus scanner', async () => {
  const folder = folderWith('a', 'b');
  vi.spyOn(fs.promises, 'rename').mockRejectedValueOnce(failure('EPERM'));
  vi.spyOn(fs.promises, 'rm').mockRejectedValueOnce(failure('EBUSY'));
  runOn('win32');
  await renameFile(join(folder, 'a'), join(folder, 'c'));
  await removeFile(join(folder, 'b'));
  expect(fs.readdirSync(folder)).toEqual(['c']);
});

it('win32: a snapshot is finished while an equal one is being read', async () => {
  const folder = folderWith();
  const files = new SnapshotFiles(folder);
  const save = async (): Promise<SnapshotFile> => {
    const writer = files.create();
    await writer.write(Uint8Array.of(1));
    return writer.finish();
  };
  const first = await save();
  const reader = files.read(first);
  await reader.next();
  vi.spyOn(fs.promises, 'rename').mockRejectedValue(failure('EPERM'));
  runOn('win32');
  expect(await save()).toEqual(first);
  await reader.return();
  expect(fs.readdirSync(folder)).toHaveLength(1);
});

it('a copy that keeps creation times is a copy, and a folder with new inodes is none', async () => {
  const folder = folderWith('acknowledged');
  const stats = Object.assign(fs.statSync(folder), { birthtimeMs: 1000, ino: 1 });
  vi.spyOn(fs.promises, 'stat').mockResolvedValue(stats);
  syncBuiltinESMExports();
  await saveIdentity(folder, 1);
  stats.ino = 2;
  stats.ctimeMs = Number(/\d+$/.exec(fs.readdirSync(folder).sort().join()));
  expect(await isCopy(folder)).toBe(false);
  stats.ctimeMs += 1000;
  expect(await isCopy(folder)).toBe(true);
});

it('a folder with only the files of systems and tools is empty', async () => {
  const folder = folderWith('.DS_Store', '.snapshot', '.gitkeep', 'desktop.ini');
  await expect(rejectForeignFolder(folder)).resolves.toBeUndefined();
});
