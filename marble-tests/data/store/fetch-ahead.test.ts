/** In virtual time, the disk needs 1 ms for a request, however many pages that has. */
import { assert, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { AppState } from '../../../adapters/data/app/data/app-state.js';
import { Table } from '../../../adapters/data/app/data/database.js';
import { Reader } from '../../../adapters/data/app/data/reader.js';
import type { Selected } from '../../../adapters/data/app/data/selection.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { checksumOf } from '../../../adapters/codec/checksum.js';
import { FileFault } from '../../../adapters/node/replica/internal.js';
import type { OpenPageFile } from '../../../adapters/storage/page-file.js';
import { FileStore } from '../../../adapters/data/store/disk/file-store.js';
import { pageLimits } from '../../../adapters/data/store/disk/pages.js';
import { keysOfPiece } from '../../../adapters/data/store/engine/snapshot-pieces.js';
import { allKeys, Store } from '../../../adapters/data/store/internal.js';
import { encodeTransaction } from '../../../adapters/data/store/transactions/encoding.js';
import { Execution } from '../../../adapters/data/store/transactions/execution.js';
import type { Transaction } from '../../../adapters/data/store/transactions/transaction.js';
import { MemoryFile } from './memory-file.js';
import { name } from './records-acceptance.js';

const Row = z.object({ at: z.number(), tags: z.array(z.number()), text: z.string() });
const rows = table(Row, { indexes: { byTime: ['at'], byTag: [{ each: 'tags' }] } });
const app = defineApp({ user: z.string(), tables: { rows } }).app({});
const keys = Array.from({ length: 600 }, (_, at) => `rows/${name((at * 77) % 600)}`);

function appOn(open: OpenPageFile) {
  const state = new AppState(app, Infinity, () => 0, open);
  const [store, layout] = [state.store, state.tables.get('rows')];
  assert(store instanceof FileStore && layout);
  const rows = new Table(new Reader(state), layout) as Table &
    Record<'byTime' | 'byTag', () => Selected>;
  const run = (steps: Partial<Transaction>) =>
    new Execution(store.keyspace, { checks: [], operations: [], ...steps }, 1, 0).run();
  return { store, rows, run };
}

async function fileWith(length: number): Promise<MemoryFile> {
  const [file, source] = [new MemoryFile(), new Store({ hasTransactions: true })];
  for (const [at, key] of keys.entries()) {
    const value = plainValues.encode({ at, tags: [at, at + 1], text: 'x'.repeat(length) });
    source.keys.set({ key, value, revision: 1, expiry: 0 });
  }
  const { store } = appOn(file.open);
  (await store.restore(source.snapshot()))();
  await store.commit([]);
  await store.close();
  return file;
}

const files = { 'in leaves': await fileWith(1500), 'in own pages': await fileWith(2100) };

/** `change`: what happens to the pages that are read together. */
async function cold(file: MemoryFile, ms = 1, change?: (pages: Map<number, Uint8Array>) => void) {
  const disk = { requests: 0, pages: 0, mostTogether: 0 };
  performance.now = () => ms * disk.requests;
  onTestFinished(() => void Reflect.deleteProperty(performance, 'now'));
  const plain = file.connect();
  const request = (ids: readonly number[]) => {
    disk.requests += 1;
    disk.pages += ids.length;
    return new Map(ids.map((id) => [id, plain.read(id) as Uint8Array]));
  };
  const started = appOn(async () => ({
    ...plain,
    read: (id) => request([id]).get(id) ?? null,
    readTogether: (ids) => {
      const pages = request(ids);
      disk.mostTogether = Math.max(disk.mostTogether, ids.length);
      change?.(pages);
      return pages;
    },
  }));
  await started.store.open();
  started.store.resume();
  return { ...started, disk };
}

type Read = (started: ReturnType<typeof appOn>) => unknown;

const reads: Record<string, Read> = {
  'a table': ({ rows }) => rows.values(),
  'a reversed range': ({ rows }) =>
    rows
      .range({ gt: name(50), lt: name(550) })
      .reverse()
      .values(),
  'an index': ({ rows }) => rows.byTime().entries(),
  'an index on a list': ({ rows }) => rows.byTag().keys(),
  'a list of the store': ({ run }) =>
    run({ operations: [{ type: 'list', range: allKeys, limit: 1000, isReversed: false }] }).type,
  'the gets of a transaction': ({ run }) =>
    run({ operations: keys.map((key) => ({ type: 'get', key })) }).type,
  'a snapshot': ({ store }) => {
    const pieces = [...store.snapshot()];
    return checksumOf(pieces.flatMap((piece) => keysOfPiece(piece) ?? []));
  },
  'a checksum': ({ store }) => [...store.checksums()].at(-1),
  'a write': ({ store }) => {
    const operations = keys.map((key) => ({ type: 'delete' as const, key }));
    return [...store.readAhead(encodeTransaction({ checks: [], operations }))].length;
  },
};

for (const [place, file] of Object.entries(files)) {
  it.each(Object.entries(reads))(`fetches %s together, with values ${place}`, async (_, read) => {
    const fast = await cold(file, 0.1);
    const expected = read(fast);
    expect(fast.disk.mostTogether).toBe(0);
    const slow = await cold(file);
    expect(read(slow)).toEqual(expected);
    expect(slow.disk.pages).toBe(fast.disk.pages);
    expect(slow.disk.requests).toBeLessThan(fast.disk.requests / 3);
  });
}

it('reads at most three times the pages for a scan that ends early', async () => {
  const { rows, disk } = await cold(files['in own pages']);
  expect(rows.take(50).values()).toHaveLength(50);
  expect(disk.pages).toBeLessThan(150);
});

it('fetches no more than the cache keeps', async () => {
  const usual = { ...pageLimits };
  onTestFinished(() => void Object.assign(pageLimits, usual));
  pageLimits.cacheBytes = 128 << 10;
  const { rows, disk } = await cold(files['in own pages']);
  rows.values();
  expect(disk.mostTogether).toBe(8);
  expect(disk.pages).toBeLessThan(1.1 * keys.length);
});

it('reads few pages of a snapshot at a time, and keeps none in the cache', async () => {
  const { store, rows, disk } = await cold(files['in own pages']);
  Array.from(store.snapshot());
  expect(disk.mostTogether).toBe(16);
  disk.pages = 0;
  rows.values();
  expect(disk.pages).toBeGreaterThanOrEqual(keys.length);
});

it('reads the pages that the threads leave out', async () => {
  const { rows } = await cold(files['in leaves'], 1, (pages) => pages.clear());
  expect(rows.byTime().values()).toHaveLength(keys.length);
});

it.each(['a table', 'a snapshot'])(
  'verifies the pages that it has fetched for %s',
  async (kind) => {
    const started = await cold(files['in leaves'], 1, (pages) => {
      for (const page of pages.values()) page.fill(7, 500, 501);
    });
    expect(() => reads[kind]?.(started)).toThrow(FileFault);
  },
);
