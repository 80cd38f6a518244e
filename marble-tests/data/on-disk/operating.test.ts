/** What operators do with nodes on disk: the limit, a change of the kind, and lost data. */
import { cpSync, readdirSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { KeyValueNode, StoreNodeOptions } from '../../../adapters/data/key-value/embedded.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { askNode, askStatus } from '../../../adapters/node/server/ask-node.js';
import { isRecordsFile, recordsFileName } from '../../../adapters/storage/disk/records-file.js';
import {
  cleanUp,
  Run,
  stopAll,
  temporaryFolder,
  untilReady,
} from '../../clusters/processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';

const timeoutMs = 60_000;
const value = 'x'.repeat(100_000);
const started: KeyValueNode<string, string>[] = [];
let warnings: string[];
let folder: string;
let address: string;

beforeEach(async () => {
  warnings = [];
  folder = temporaryFolder();
  [address = ''] = await freeAddresses(1);
});
afterEach(async () => {
  await Promise.allSettled(started.splice(0).map((node) => node.stop()));
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  await cleanUp();
});

function start(options: Partial<StoreNodeOptions> = {}): KeyValueNode<string, string> {
  const onWarning = (text: string): void => void warnings.push(text);
  const nodes = { a: address };
  const node = keyValueNode({
    id: 'a',
    nodes,
    folder,
    onDisk: true,
    timeoutMs,
    onWarning,
    ...options,
  });
  started.push(node);
  return node;
}

async function fill(
  node: KeyValueNode<string, string>,
  prefix: string,
  count: number,
): Promise<void> {
  for (let at = 0; at < count; at += 1) await node.put(`${prefix}${at}`, value);
}

async function rxraft(...args: string[]): Promise<string> {
  const run = new Run(args);
  expect((await run.ended).code, run.output).toBe(0);
  return run.output;
}

const recordsIn = (path: string): string[] => readdirSync(path).filter(isRecordsFile);
const bytesOf = (names: readonly string[]): number =>
  names.reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );

async function noticeOfNode(): Promise<string | undefined> {
  const status = await askStatus(address, timeoutMs);
  if (status instanceof Error) throw status;
  return status.notice;
}

it('takes its limit from the disk, warns, refuses, and gives space back', async () => {
  let blocks = 144e6;
  vi.spyOn(files, 'statfs').mockImplementation(async () => {
    const bavail = blocks - bytesOf(readdirSync(folder));
    return Object.assign(statfsSync(folder), { bsize: 1, blocks, bavail });
  });
  syncBuiltinESMExports();
  let node = start();
  await fill(node, 'a', 100);
  expect(await noticeOfNode()).toMatch(/83 % of its 12 MB: delete keys, add disk space/);
  await expect(fill(node, 'b', 30)).rejects.toThrow(/its limit is 12 MB.*add disk space/);
  await node.stop();

  node = start();
  await expect(node.put('c', value)).rejects.toThrow('its limit is 12 MB');
  expect(bytesOf(recordsIn(folder))).toBeGreaterThan(11.9e6);
  await node.deleteRange({ prefix: 'a' });
  await node.put('c', value);
  await expect.poll(() => bytesOf(recordsIn(folder))).toBeLessThan(6e6);

  blocks = 61e9;
  const metrics = async (): Promise<string> => (await fetch(`http://${address}/metrics`)).text();
  await expect.poll(metrics, { interval: 500 }).toMatch(/state_limit_bytes 10000000000$/m);
});

it('keeps a given limit. In memory, it removes the file, and names the option', async () => {
  let node = start({ maxStateBytes: 1e6 });
  await expect(fill(node, 'a', 10)).rejects.toThrow('its limit is 1 MB');
  await askNode(address, { type: 'snapshot' }, timeoutMs);
  const [other = ''] = await freeAddresses(1);
  await expect(start({ onDisk: false, nodes: { a: other } }).started).rejects.toThrow('holds it');
  expect(recordsIn(folder)).toContain(recordsFileName);
  await node.stop();

  node = start({ onDisk: false, maxStateBytes: 500_000 });
  expect(await node.count({ prefix: 'a' })).toBe(9);
  expect(recordsIn(folder)).toEqual([]);
  await expect(node.put('b', value)).rejects.toThrow('--on-disk (onDisk)');
  expect(await noticeOfNode()).toContain('--on-disk (onDisk)');
  expect(warnings.at(-1)).toMatch(/loads more data into memory.*onDisk/);
});

it('starts empty in a folder that has only the file', async () => {
  const node = start();
  await node.put('old', '1');
  await node.stop();
  const other = temporaryFolder();
  cpSync(join(folder, recordsFileName), join(other, recordsFileName));
  expect(await start({ folder: other }).count({ all: true })).toBe(0);
});

it.each([true, false])(
  'recovers a long log, with a snapshot before it: %s',
  async (hasSnapshot) => {
    let node = start();
    await fill(node, 'a', 5);
    if (hasSnapshot) await askNode(address, { type: 'snapshot' }, timeoutMs);
    await fill(node, 'b', 120);
    await node.stop();
    const output = await rxraft('recover', '--data', folder, '--cluster', 'new', '--yes');
    expect(output).toContain('--alone --cluster new --on-disk');
    expect(recordsIn(folder)).toEqual([]);
    node = start({ cluster: 'new' });
    expect(await node.count({ all: true })).toBe(125);
    expect(await node.get('b119')).toBe(value);
  },
);

it('restores a backup over a file that is left', async () => {
  const node = start();
  await node.put('kept', '1');
  const backup = join(temporaryFolder(), 'backup');
  await rxraft('backup', backup, '--nodes', address);
  await node.stop();
  folder = temporaryFolder();
  writeFileSync(join(folder, `${recordsFileName}-wal`), 'old');
  const output = await rxraft('restore', backup, '--data', folder, '--id', 'a', '--cluster', 'new');
  expect(output).toContain('--cluster new --on-disk');
  expect(recordsIn(folder)).toEqual([]);
  expect(await start({ cluster: 'new' }).get('kept')).toBe('1');
});

it('rxraft start gives each node a file, and resync removes it', async () => {
  const addresses = await freeAddresses(3);
  const ports = addresses.map((each) => each.split(':')[1]).join();
  const run = new Run([
    'start',
    '--on-disk',
    '--max-state',
    '2TB',
    '--data',
    folder,
    '--ports',
    ports,
  ]);
  await untilReady(addresses);
  const metrics = await (await fetch(`http://${addresses[0]}/metrics`)).text();
  expect(metrics).toMatch(/state_limit_bytes 2000000000000$/m);
  await stopAll([run]);
  await rxraft('resync', '--data', join(folder, 'n2'));
  const haveFiles = ['n1', 'n2', 'n3'].map((id) => recordsIn(join(folder, id)).length > 0);
  expect(haveFiles).toEqual([true, false, true]);
});
