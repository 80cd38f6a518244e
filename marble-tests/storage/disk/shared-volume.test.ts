/** A lock that refuses connections: of an ended process, or of any process on another machine. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { lockFolder } from '../../../adapters/storage/disk/folder-lock.js';
import { storeFile } from '../../../adapters/storage/disk/folder.js';
import { newFolder } from './history.js';

const usual = { type: 0x6969, dev: 1, boot: '1', id: '1', host: 'a', pids: 4026531836, mounts: '' };
type Machine = Partial<typeof usual>;

const local = { type: 0xef53 };
const container = { pids: 4026532999 };
const withHostId = {
  ...container,
  mounts: '9 1 8:1 /etc/machine-id /etc/machine-id ro - ext4 sda',
};
const fuse = (name: string): Machine => ({
  type: 0x65735546,
  mounts: `7 1 0:9 / /v rw - ${name} v`,
});
const elsewhere = { boot: '2', id: '2', host: 'b' };

function runOn(machine: Machine): void {
  const { type, dev, boot, id, host, pids, mounts } = { ...usual, ...machine };
  const files = Object.entries({
    boot_id: boot,
    'machine-id': id,
    mountinfo: mounts,
    fdinfo: 'mnt_id:\t7',
  });
  vi.spyOn(fs.promises, 'readFile').mockImplementation(
    async (path) => files.find(([name]) => (path as string).includes(name))?.[1] ?? '',
  );
  vi.spyOn(fs.promises, 'readlink').mockResolvedValue(`pid:[${pids}]`);
  vi.spyOn(fs.promises, 'statfs').mockResolvedValue(Object.assign(fs.statfsSync('.'), { type }));
  vi.spyOn(fs.promises, 'stat').mockResolvedValue(Object.assign(fs.statSync('.'), { dev }));
  vi.spyOn(os, 'hostname').mockReturnValue(host);
  syncBuiltinESMExports();
}

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

async function lockedOn(machine: Machine): Promise<{ folder: string; name: string }> {
  const folder = newFolder();
  fs.mkdirSync(folder, { recursive: true });
  runOn(machine);
  const lock = await lockFolder(folder);
  const [name = ''] = fs.readdirSync(folder);
  expect(name).toMatch(storeFile);
  fs.renameSync(join(folder, name), join(folder, 'kept'));
  await lock.release();
  fs.renameSync(join(folder, 'kept'), join(folder, name));
  return { folder, name };
}

it.each<[string, Machine, Machine]>([
  ['after a kill', {}, {}],
  ['after a reboot', {}, { boot: '2', dev: 2 }],
  ['in a new container', container, { host: 'b' }],
  ['after a reboot, in a container with the id of its host', withHostId, { boot: '2' }],
  ['on a local disk that has moved to another machine', local, elsewhere],
  ['in a new virtual machine with a folder of its host', fuse('virtiofs'), elsewhere],
])('is taken over %s', async (_, first, change) => {
  const { folder } = await lockedOn(first);
  runOn({ ...first, ...change });
  await (await lockFolder(folder)).release();
  expect(fs.readdirSync(folder)).toEqual([]);
});

it.each<[string, Machine, Machine]>([
  ['another machine', {}, elsewhere],
  ['another machine with GlusterFS', fuse('fuse.glusterfs'), elsewhere],
  ['a cloned machine', {}, { boot: '2', host: 'b' }],
  ['the same pod on another machine', container, { boot: '2' }],
  ['another mount', {}, { dev: 2 }],
  ['a machine without ids', { boot: '', id: '' }, {}],
  ['the file server', {}, local],
  ['a client of the file server', local, usual],
])('keeps %s out, until the file that the error names is deleted', async (_, first, change) => {
  const { folder, name } = await lockedOn(first);
  runOn({ ...first, ...change });
  await expect(lockFolder(folder)).rejects.toThrow(`delete ${name}`);
  expect(fs.readdirSync(folder)).toEqual([name]);
  fs.rmSync(join(folder, name));
  await (await lockFolder(folder)).release();
});
