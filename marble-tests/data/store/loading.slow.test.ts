/** What a load writes to the file, with a cache and commits that are far smaller than the data. */
import { createHash } from 'node:crypto';
import { assert, beforeEach, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { AppState } from '../../../adapters/data/app/data/app-state.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { FileStore } from '../../../adapters/data/store/disk/file-store.js';
import { pageLimits } from '../../../adapters/data/store/disk/pages.js';
import { encodeCommand, Store, toBytes } from '../../../adapters/data/store/internal.js';
import { MemoryFile } from './memory-file.js';
import { withSmallCache } from './records-in-file.js';

withSmallCache();
// A load then commits 16 pages at a time. Each commit also writes the path to the root.
beforeEach(() => void (pageLimits.commitBytes = 256 << 10));

const count = 5000;
const Row = z.object({ from: z.string(), to: z.string() });
const both = { byFrom: ['from'], byTo: { unique: ['to'] } } as const;
const scattered = (text: string): string => createHash('sha1').update(text).digest('hex');
const goOn = (): Promise<void> => Promise.resolve();

function write(store: Store, n: number): void {
  const key = toBytes(`rows/${scattered(`${n}`)}`);
  const value = plainValues.encode({ from: scattered(`from ${n}`), to: scattered(`to ${n}`) });
  const command = encodeCommand({ type: 'put', key, value, condition: null });
  store.apply(command, { term: 1, index: n + 1, offset: 0 });
}

const source = new Store({ hasTransactions: true });
for (let n = 0; n < count; n += 1) write(source, n);

function storeWith(indexes: object, file?: MemoryFile): Store {
  const { app } = defineApp({
    user: z.string(),
    tables: { rows: table(Row, { indexes: { ...indexes } }) },
  });
  return new AppState(app({}), Infinity, () => 0, file?.open).store;
}

async function loaded(indexes: object) {
  const file = new MemoryFile();
  const store = storeWith(indexes, file);
  (await store.restore(source.snapshot()))();
  await store.file?.commit([]);
  return { file, store };
}

it('writes the records of a snapshot once and their entries twice, into full pages', async () => {
  const { file, store } = await loaded(both);
  expect(store.derived.size).toBe(2 * count);
  expect(file.writtenBytes).toBeLessThan(1.2 * (store.keys.bytes + 2 * store.derived.bytes));
  expect(4096 * file.pages.size).toBeLessThan(1.1 * store.bytes);
});

it('writes the entries of new indexes twice', async () => {
  const { file } = await loaded({});
  const store = storeWith(both, file);
  assert(store instanceof FileStore);
  await store.open();
  store.resume();
  file.writtenBytes = 0;
  while (store.work()) await store.makeRoom([]);
  await store.commit([]);
  expect(store.derived.size).toBe(2 * count);
  expect(file.writtenBytes).toBeLessThan(1.3 * 2 * store.derived.bytes);
});

it.each([
  ['in memory', undefined],
  ['on disk', new MemoryFile()],
])('derives the entries of the log after it, and shows nothing before, %s', async (_, file) => {
  const store = storeWith(both, file);
  const seen: unknown[] = [];
  store.isLoaded$.subscribe((isLoaded) => seen.push(isLoaded));
  store.commit$.subscribe((commit) => seen.push(commit));
  await store.load(async () => {
    store.unseen(await store.restore(source.snapshot()));
    store.unseen(() => {
      write(store, count);
      expect(store.derived.size).toBe(0);
    });
  }, goOn);
  expect(seen).toEqual([true, false]);
  store.resume();
  expect([store.keys.size, store.derived.size]).toEqual([count + 1, 2 * (count + 1)]);
});

it('pauses a load in memory, and ends it with the node', async () => {
  const store = storeWith(both);
  const pause = vi.fn().mockImplementationOnce(goOn).mockRejectedValue(new Error('ended'));
  await expect(store.load(() => store.restore(source.snapshot()), pause)).rejects.toThrow('ended');
  expect([pause.mock.calls.length, store.loaded]).toEqual([2, null]);
});
