/** Snapshots that are taken while the store changes, against copies of a Map. */
import { describe, expect, it } from 'vitest';
import { DecodeError } from '../../adapters/codec/values.js';
import { keyOf, valueOf } from '../../adapters/key-value/slabs.js';
import { shardCount, SnapshotMap } from '../../adapters/key-value/snapshot-map.js';
import { readSnapshot, snapshotPieces } from '../../adapters/key-value/snapshot-pieces.js';
import { randomOf } from '../../adapters/testing/storage-model.js';
import { memoryInUse } from '../memory.js';

const mebibyte = 1 << 20;

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const textOf = (each?: Uint8Array) => each && Buffer.from(each).toString('latin1');

/** Reads a snapshot in steps. */
function reader(store: SnapshotMap, model: ReadonlyMap<string, string>, method: 'read' | 'drain') {
  const ranges = store.freeze()[method]();
  const seen: string[] = [];
  const read = (steps: number): void => {
    for (let left = steps; left > 0; left -= 1) {
      for (const record of ranges.next().value ?? [])
        seen.push(`${textOf(keyOf(record))},${textOf(valueOf(record))}`);
    }
  };
  return { read, seen, expected: [...model].map(String) };
}

describe('the map', () => {
  it.each<[string, ((key: Uint8Array) => number) | undefined]>([
    ['random', undefined],
    ['all the same', () => -1],
    [
      'of two shards, and often the same',
      (key) => (key.at(-1) ?? 0) * 3 * shardCount + (key.length % 2) * 2000,
    ],
  ])('and its snapshots have the same entries as a Map, with hashes that are %s', (_, hashOf) => {
    const random = randomOf(12);
    const below = (end: number): number => Math.floor(random() * end);
    const store = new SnapshotMap(hashOf);
    const model = new Map<string, string>();
    const readers = [reader(store, model, 'drain')];
    for (let step = 0; step < 3000; step += 1) {
      const name = `${below(150) || ''}`;
      expect(textOf(store.get(bytes(name)))).toBe(model.get(name));
      if (below(3) === 0) {
        expect(store.delete(bytes(name))).toBe(model.delete(name));
      } else {
        const value = ''.padEnd(below(10) === 0 ? 70_000 : below(20), `${step}\xff`);
        model.set(name, value);
        store.set(bytes(name), bytes(value));
      }
      if (below(100) === 0) readers.push(reader(store, model, step % 2 ? 'read' : 'drain'));
      readers[below(readers.length)]?.read(below(2));
    }
    expect([store.size, store.bytes]).toEqual([model.size, [...model].flat().join('').length]);
    for (const { read, seen, expected } of readers) {
      read(expected.length);
      expect(seen.sort()).toEqual(expected.sort());
    }
  });

  it('keeps values of each length apart', () => {
    const store = new SnapshotMap();
    const values = Array.from({ length: 2100 }, (_, length) => ''.padEnd(length, `${length}`));
    for (const value of [...values, ...values]) store.set(bytes(`${value.length}`), bytes(value));
    expect(values.map(({ length }) => textOf(store.get(bytes(`${length}`))))).toEqual(values);
  });

  it('takes little more memory than its bytes, and returns it', async () => {
    const before = await memoryInUse();
    const store = new SnapshotMap();
    const value = new Uint8Array(200);
    for (let key = 0; key < 100_000; key += 1) store.set(bytes(`${key}`), value);
    expect((await memoryInUse()) - before).toBeLessThan((1.5 * store.bytes) / mebibyte);
    for (let key = 0; key < 100_000; key += 1) store.delete(bytes(`${key}`));
    expect((await memoryInUse()) - before).toBeLessThan(10 + store.size);
  });
});

describe('a snapshot of the map', () => {
  const steps = (iterator: IterableIterator<unknown>, count: number) => {
    for (let left = count; left > 0; left -= 1) iterator.next();
    return iterator;
  };
  it('keeps no old value in memory when it is dropped, ended, released or nearly read', async () => {
    const store = new SnapshotMap();
    const fill = () => {
      for (let key = 0; key < 50; key += 1) store.set(bytes(`${key}`), new Uint8Array(mebibyte));
    };
    fill();
    const before = await memoryInUse();
    snapshotPieces(store);
    const released = store.freeze();
    const [ended, nearlyRead] = [1, 49].map((count) => steps(store.freeze().drain(), count));
    const held = [ended, nearlyRead, steps(released.read(), 1)];
    const readLate = store.freeze().drain();
    fill();
    ended?.return?.();
    released.release();
    held.push(steps(readLate, 49));
    fill();
    expect(await memoryInUse()).toBeLessThan(before + 10);
    expect(held).toHaveLength(4);
  });

  it('leaves nothing in memory after its release, even if no record changes', async () => {
    const store = new SnapshotMap();
    const before = await memoryInUse();
    for (let times = 0; times < 200_000; times += 1) store.freeze().release();
    expect(await memoryInUse()).toBeLessThan(before + 4);
    // Keeps the store alive during the measurement.
    expect(store.size).toBe(0);
  });

  it('has the old records of all ranges, while keys are deleted, added and overwritten', () => {
    const store = new SnapshotMap();
    const model = new Map(Array.from({ length: 3000 }, (_, key) => [`${key}`, 'old']));
    for (const [key, value] of model) store.set(bytes(key), bytes(value));
    const { read, seen, expected } = reader(store, model, 'drain');
    for (let step = 0; step < 3000; step += 1) {
      store.delete(bytes(`${(7 * step) % 3000}`));
      store.set(bytes(`${(11 * step) % 4000}`), bytes('new'));
      if (step % 100 === 0) read(1);
    }
    expect(seen.sort()).toEqual(expected.sort());
  });

  it('does not copy records that were appended after it', async () => {
    const store = new SnapshotMap();
    const value = new Uint8Array(mebibyte);
    store.set(bytes('old'), value);
    const frozen = store.freeze();
    const before = await memoryInUse();
    for (let key = 0; key < 50; key += 1) store.set(bytes(`${key}`), value);
    for (let key = 0; key < 50; key += 1) store.delete(bytes(`${key}`));
    expect(await memoryInUse()).toBeLessThan(before + 10);
    expect([...frozen.read()].flat()).toHaveLength(1);
  });

  it.each([
    ['once, if the same slots move again and again', 'resize', 55],
    ['twice, if each moves another record', 'delete', 30],
  ])('counts changes towards its limit %s', (_, kind, allowedChanges) => {
    const store = new SnapshotMap();
    const set = (key: number, isLong: boolean) =>
      store.set(bytes(`${key}`), new Uint8Array(isLong ? 102_000 : 98_000));
    for (let key = 0; key < 200; key += 1) set(key, key % 2 === 0);
    const frozen = store.freeze(6_400_000);
    for (let key = 0; key < allowedChanges + 10; key += 1) {
      if (key === allowedChanges) expect(frozen.isReleased).toBe(false);
      if (kind === 'resize') set(key, key % 2 === 1);
      else store.delete(bytes(`${key}`));
    }
    expect(frozen.isReleased).toBe(true);
  });

  it.each(['read', 'drain'] as const)('ends its %s when it is released', (method) => {
    const store = new SnapshotMap();
    for (let key = 0; key < 3000; key += 1) store.set(bytes(`${key}`), bytes(''));
    const frozen = store.freeze();
    const ranges = steps(frozen[method](), 1);
    frozen.release();
    expect([...ranges]).toHaveLength(0);
  });
});

async function* stored(pieces: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

describe('the pieces of a snapshot', () => {
  it('give back all entries, and are small', async () => {
    const store = new SnapshotMap();
    for (let key = 0; key < 20_000; key += 1)
      store.set(bytes(`key ${key}`), Uint8Array.of(key, key >> 8));
    store.set(bytes('\xff\x00'), new Uint8Array(mebibyte));
    const pieces = [...snapshotPieces(store)];
    expect(pieces.filter(({ length }) => length > 300 << 10)).toHaveLength(1);
    expect(pieces.length).toBeGreaterThan(4);
    const copy = await readSnapshot(stored(pieces));
    expect([copy.size, copy.bytes]).toEqual([store.size, store.bytes]);
    expect(copy.get(bytes('key 4711'))).toEqual(Uint8Array.of(4711, 4711 >> 8));
    expect(copy.get(bytes('\xff\x00'))).toHaveLength(mebibyte);
  });

  it('share a few buffers if the reader allows it', async () => {
    const store = new SnapshotMap();
    for (let key = 0; key < 20_000; key += 1) store.set(bytes(`${key}`), new Uint8Array(1000));
    const copy = await readSnapshot(snapshotPieces(store, true));
    expect([copy.size, copy.bytes]).toEqual([store.size, store.bytes]);
    const pieces = [...snapshotPieces(store, true)];
    expect(new Set(pieces.map(({ buffer }) => buffer)).size).toBeLessThan(pieces.length / 4);
  });

  it('are refused with a DecodeError when they are damaged', async () => {
    const store = new SnapshotMap();
    for (const name of ['a', 'b']) store.set(bytes(name), Uint8Array.of(1, 2, 3));
    const [piece = new Uint8Array()] = snapshotPieces(store);
    const read = (...pieces: Uint8Array[]) => readSnapshot(stored(pieces));
    await expect(read(piece, piece)).rejects.toThrow(DecodeError);
    await expect(read(Uint8Array.of(9, ...piece.subarray(1)))).rejects.toThrow(DecodeError);
    const entryBytes = (piece.length - 1) / 2;
    for (let length = 0; length < piece.length; length += 1) {
      if (length % entryBytes === 1) continue;
      await expect(read(piece.subarray(0, length))).rejects.toThrow(DecodeError);
    }
  });
});
