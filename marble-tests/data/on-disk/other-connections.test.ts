/** Other programs, and the node's reading threads, on the file of records. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { recordsFileName } from '../../../adapters/storage/disk/records-file.js';
import { sharingLimits, sqliteFile } from '../../../adapters/storage/disk/sqlite-file.js';
import { SqliteReaders } from '../../../adapters/storage/disk/sqlite-readers.js';
import type { PageFile } from '../../../adapters/storage/page-file.js';
import { cleanUp, temporaryFolder } from '../../clusters/processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';
import { inCampaign } from '../../search.js';
import { StoreProcess } from './store-process.js';

const usual = { ...sharingLimits };
const [view, lock] = ['begin; select count(*) from pages', 'begin immediate'];
const ids = Array.from({ length: 100 }, (_, id) => id);
const held = { reason: 'damaged', message: expect.stringContaining('another program') as string };
let folder: string;
let path: string;
let file: PageFile | undefined;

/** A process that answers SQL with `ok`, or with the error. */
function toolOn(database: string) {
  const source = `
    const db = new (require('node:sqlite').DatabaseSync)(process.argv[1]);
    process.on('disconnect', () => db.close()).on('message', (sql) => {
      try { db.exec(sql); process.send('ok'); } catch ({ message }) { process.send(message); }
    });`;
  const child = spawn(process.execPath, ['-e', source, database], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  onTestFinished(() => void child.kill());
  return {
    run: async (sql: string) => {
      child.send(sql);
      return String((await once(child, 'message'))[0]);
    },
    quit: () => {
      child.disconnect();
      return once(child, 'exit');
    },
  };
}

async function close(): Promise<void> {
  await file?.close();
  file = undefined;
}

async function open(isFresh = false): Promise<void> {
  await close();
  file = await sqliteFile(folder)(isFresh);
}

async function write(round: number): Promise<void> {
  const pages = new Map(ids.map((id) => [id, new Uint8Array(4000).fill(id + round)]));
  await file?.write({ pages, retired: [], freed: [] });
}

beforeEach(async () => {
  Object.assign(sharingLimits, { lockWaitMs: 100, walBytes: 1 << 20 });
  folder = join(temporaryFolder(), 'a ?mode=ro#%41&ä');
  path = join(folder, recordsFileName);
  mkdirSync(folder, { recursive: true });
  await open();
  await write(1);
});
afterEach(async () => {
  Object.assign(sharingLimits, usual);
  await close();
  await cleanUp();
});

it('locks other programs out until it is closed, and then leaves no connection', async () => {
  const tool = toolOn(path);
  file?.readTogether?.(ids);
  for (const sql of [lock, view]) expect(await tool.run(sql)).toBe('database is locked');
  await close();
  expect(readdirSync(folder)).toEqual([recordsFileName]);
  expect(await tool.run('select count(*) from pages')).toBe('ok');
});

it.each([view, lock])(
  'shares the file with an earlier program, until it stays in %s',
  async (sql) => {
    await close();
    const tool = toolOn(path);
    await tool.run(`${view}; commit`);
    await open();
    expect(file?.read(0)?.[0]).toBe(1);
    const writeMuch = async () => {
      for (let round = 2; round < 10; round += 1) await write(round);
    };
    await writeMuch();
    expect(await tool.run(sql)).toBe('ok');
    await expect(writeMuch()).rejects.toMatchObject(held);
    expect(statSync(`${path}-wal`).size).toBeLessThan(2 << 20);

    await open(true);
    await write(50);
    await tool.quit();
    expect(readdirSync(folder)).toContain(`${recordsFileName}-wal`);
    await open();
    expect(file?.read(0)?.[0]).toBe(50);
  },
);

it.each([{ sql: view, rebuilds: false }, ...inCampaign({ sql: lock, rebuilds: true })])(
  'starts a node while a program stays in $sql',
  async ({ sql, rebuilds }) => {
    const [address = ''] = await freeAddresses(1);
    const node = new StoreProcess('a', address);
    await node.start();
    await node.write('one');
    await node.stop();
    expect(await toolOn(node.file).run(sql)).toBe('ok');
    await node.start();
    await node.write('two');
    await node.committed('two');
    await node.expectValues();
    expect(node.hasRebuilt).toBe(rebuilds);
  },
);

it('reads the newest pages in other threads', async () => {
  const readers = new SqliteReaders(path, () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    return null;
  });
  const rounds = () => new Set(Array.from(readers.read(ids), ([id, [byte = 0]]) => byte - id));
  try {
    await expect.poll(rounds).toEqual(new Set([1]));
    await write(2);
    await expect.poll(rounds).toEqual(new Set([2]));
    // As after a minute without work.
    void readers.close();
    await expect.poll(rounds).toEqual(new Set([2]));
  } finally {
    await readers.close();
  }
});

it('reads all pages itself if the threads fail', async () => {
  const readers = new SqliteReaders(join(folder, 'missing'), (id) => Uint8Array.of(id));
  expect([...readers.read(ids).keys()]).toEqual(ids);
  await readers.close();
});
