/** In virtual time, each read of a page takes 10 ms. A step of 400 ms would cause an election. */
import { assert, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { AppState } from '../../../adapters/data/app/data/app-state.js';
import { Reader } from '../../../adapters/data/app/data/reader.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { FileStore } from '../../../adapters/data/store/disk/file-store.js';
import {
  allKeys,
  FrozenRange,
  keyAfter,
  keyOf,
  Store,
} from '../../../adapters/data/store/internal.js';
import { MemoryFile } from './memory-file.js';

const count = 300;
const Row = z.object({ at: z.number(), text: z.string() });

/** An app that has restarted with a new index. */
async function restarted() {
  const file = new MemoryFile();
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => 10 * file.reads);
  onTestFinished(() => clock.mockRestore());
  const start = (indexes: Record<string, readonly ['at']>) => {
    const { app } = defineApp({ user: z.string(), tables: { rows: table(Row, { indexes }) } });
    const state = new AppState(app({}), Infinity, () => 0, file.open);
    assert(state.store instanceof FileStore);
    return { state, store: state.store };
  };
  const first = start({}).store;
  await first.clear();
  for (let at = 0; at < count; at += 1) {
    const value = plainValues.encode({ at, text: 'x'.repeat(2100) });
    first.keys.set({ key: `rows/${at}`, value, revision: 1, expiry: 0 });
  }
  const checksum = [...first.checksums()].at(-1);
  await first.commit([]);
  await first.close();
  const { state, store } = start({ byTime: ['at'] });
  await store.open();
  store.resume();
  const inShortSteps = <T>(steps: Iterable<T>): T[] => {
    let before = file.reads;
    return Array.from(steps, (step) => {
      expect(file.reads - before).toBeLessThan(8);
      before = file.reads;
      return step;
    });
  };
  return { state, store, checksum, inShortSteps };
}

it('computes the checksum in short steps', async () => {
  const { store, checksum, inShortSteps } = await restarted();
  expect(inShortSteps(store.checksums()).at(-1)).toBe(checksum);
});

it('makes a whole snapshot in short steps', async () => {
  const { store, checksum, inShortSteps } = await restarted();
  const copy = new Store({ hasTransactions: true });
  (await copy.restore(inShortSteps(store.snapshot())))();
  expect([...copy.checksums()].at(-1)).toBe(checksum);
});

it('reads the range of an export or a watch in short steps', async () => {
  const { store, inShortSteps } = await restarted();
  function* steps(range = new FrozenRange(store.keys, allKeys)) {
    while (!range.isRead) yield range.next(1000).map(keyOf);
  }
  expect(inShortSteps(steps()).flat()).toEqual(Array.from(store.keys.scan(allKeys), keyOf));
});

it('lists the records of a migration in short steps', async () => {
  const { state, inShortSteps } = await restarted();
  function* steps() {
    for (let start = 'rows/'; ;) {
      const keys = new Reader(state).listSome({ ...allKeys, start }, 250).map(keyOf);
      if (keys.length === 0) return;
      yield keys;
      start = keyAfter(keys.at(-1) ?? '');
    }
  }
  expect(inShortSteps(steps()).flat()).toHaveLength(count);
});

it('fills an index in short steps', async () => {
  const { store, inShortSteps } = await restarted();
  function* steps() {
    while (store.work()) yield store.derived.size;
  }
  expect(inShortSteps(steps()).at(-1)).toBe(count);
});
