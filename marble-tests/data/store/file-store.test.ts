import { beforeEach, expect, it, vi } from 'vitest';
import { FileStore } from '../../../adapters/data/store/disk/file-store.js';
import type { Operation } from '../../../adapters/data/store/internal.js';
import { allKeys, encodeTransaction, Store } from '../../../adapters/data/store/internal.js';
import { MemoryFile } from './memory-file.js';
import { name } from './records-acceptance.js';

const options = { hasTransactions: true };
const at = { term: 1, index: 1, offset: 0 };
const write = (operations: Operation[], now = 0) =>
  encodeTransaction({ checks: [], operations }, now);
const put = (number: number, length: number): Operation => ({
  type: 'put',
  key: name(number),
  value: new Uint8Array(length).fill(number),
  ttlMs: number % 2 ? 10 : 0,
  lease: number % 2 ? 0 : 5,
});
const piecesOf = (store: Store) =>
  Array.from(store.snapshot(), (piece) => Buffer.from(piece).toString('base64'));

// A slow read would end a piece early.
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  return () => void vi.useRealTimers();
});

/** The same keys in memory, and in a file of which nothing is cached. */
async function bothKinds(count: number, length: number) {
  const memory = new Store(options);
  memory.apply(write([{ type: 'grant', lease: 5, ttlMs: 10 }]), at);
  for (let key = 0; key < count; key += 1) memory.apply(write([put(key, length)]), at);
  const file = new MemoryFile();
  const first = new FileStore(options, file.open);
  (await first.restore(memory.snapshot()))();
  await first.commit([Uint8Array.of(7)]);
  await first.close();
  const disk = new FileStore(options, file.open);
  expect(await disk.open()).toEqual([Uint8Array.of(7)]);
  disk.resume();
  return { memory, disk, file };
}

const deletions: Operation[] = [
  { type: 'deleteSome', range: allKeys },
  { type: 'deleteRange', range: allKeys },
  { type: 'revoke', lease: 5 },
  { type: 'expire' },
];

it('writes the same snapshot and checksum as a store in memory', async () => {
  const { memory, disk } = await bothKinds(900, 700);
  expect(piecesOf(disk)).toEqual(piecesOf(memory));
  expect([disk.bytes, ...disk.checksums()]).toEqual([memory.bytes, ...memory.checksums()]);
});

it.each(deletions)('does not read the long values that $type removes', async (step) => {
  const { disk, file } = await bothKinds(40, 50_000);
  disk.apply(write([step], 99), at);
  expect(disk.size).toBeLessThanOrEqual(20);
  expect(file.readBytes).toBeLessThan(50_000);
});

it.each(deletions)('brings long values back if a step after $type is refused', async (step) => {
  const { memory, disk, file } = await bothKinds(10, 50_000);
  disk.apply(write([step, { type: 'renew', lease: 6 }], 99), at);
  expect([file.readBytes < 50_000, disk.bytes]).toEqual([true, memory.bytes]);
  await disk.commit([]);
  expect(piecesOf(disk)).toEqual(piecesOf(memory));
});

it.each([
  ...deletions.map((step) => [step.type, [step]] as const),
  ['put', Array.from({ length: 300 }, (_, key) => put(3 * key, 700))] as const,
])('reads ahead nearly all pages of %s', async (_, steps) => {
  const { disk, file } = await bothKinds(900, 700);
  Array.from(disk.readAhead(write([...steps], 99)));
  const before = file.readBytes;
  expect(disk.apply(write([...steps], 99), at).isChanged).toBe(true);
  expect(file.readBytes - before).toBeLessThan(before / 50);
});

it('gives no checksum and no state after a failed read', async () => {
  const { disk, file } = await bothKinds(900, 700);
  file.pages.delete(150);
  expect([[...disk.checksums()].at(-1), disk.loaded]).toEqual([null, null]);
});
