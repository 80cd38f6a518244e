/** The ordered map and its snapshots, against copies of a Map. */
import { describe, expect, it } from 'vitest';
import { DecodeError } from '../../adapters/codec/values.js';
import { FrozenRange } from '../../adapters/store/frozen-range.js';
import type { Range } from '../../adapters/store/keys.js';
import { allKeys, withPrefix } from '../../adapters/store/keys.js';
import { bytesPerKey, OrderedMap } from '../../adapters/store/engine/ordered-map.js';
import type { Overlay } from '../../adapters/store/overlay.js';
import { scanWith } from '../../adapters/store/overlay.js';
import type { Fields } from '../../adapters/store/record.js';
import { fieldsOf, toRecord } from '../../adapters/store/record.js';
import { readPiece, snapshotPieces } from '../../adapters/store/engine/snapshot-pieces.js';
import { Store } from '../../adapters/store/engine/keyspace.js';
import { newTree } from '../../adapters/store/engine/tree.js';
import { randomOf } from '../../adapters/testing/storage-model.js';
import { memoryInUse } from '../memory.js';

const mebibyte = 1 << 20;
const name = (number: number): string => `${number}`.padStart(6, '0');
const fields = (key: string, length = 0, revision = 1): Fields => ({
  key,
  value: new Uint8Array(length).fill(revision),
  revision,
  expiry: 0,
});
const show = ({ key, value, revision }: Fields): string =>
  [key, revision, value.length, value[0], value.at(-1)].join();
const shown = (records: Iterable<Uint8Array>): string[] =>
  Array.from(records, (record) => show(fieldsOf(record)));
const within = (model: Map<string, Fields>, { start, end }: Range): string[] =>
  [...model.values()]
    .filter(({ key }) => start <= key && key < end)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(show);

function fill(map: OrderedMap, count: number, length = 0): OrderedMap {
  for (let key = 0; key < count; key += 1) map.set(fields(name(key), length));
  return map;
}

describe('the map', () => {
  it.each([
    [1, [1, 20]],
    [2, [1, 20, 600, 3000]],
    [3, [...Array<number>(30).fill(50), 20_000, 40_000, 80_000, mebibyte]],
  ])('equals a sorted Map, also frozen and with an overlay, with seed %i', (seed, lengths) => {
    const random = randomOf(seed);
    const below = (end: number): number => Math.floor(random() * end);
    const anyKey = (length = below(9) === 0 ? below(5) : 5): string =>
      Array.from({ length }, () => '\0a\xfe\xff'[below(4)]).join('');
    const [map, model] = [new OrderedMap(), new Map<string, Fields>()];
    const readers: { frozen: FrozenRange; seen: string[]; expected: string[] }[] = [];
    for (let step = 0; step < 8000; step += 1) {
      const key = anyKey();
      const [record, old] = [map.get(key), model.get(key)];
      expect(record && show(fieldsOf(record))).toBe(old ? show(old) : null);
      // The map grows and shrinks in turns.
      if (below(20) < (step % 4000 < 1500 ? 2 : 19))
        expect(map.delete(key)).toBe(model.delete(key));
      else {
        const next = fields(key, below(lengths[below(lengths.length)] ?? 0), step);
        model.set(key, next);
        map.set(next);
      }
      const reader = readers[below(readers.length)];
      if (reader?.frozen.isRead === false)
        reader.seen.push(...shown(reader.frozen.next(1 + below(9))));
      if (step % 80 !== 0) continue;
      const range = below(2) ? withPrefix(anyKey(below(3))) : { start: anyKey(), end: anyKey() };
      const expected = within(model, range);
      expect(shown(map.scan(range))).toEqual(expected);
      expect(shown(map.scan(range, true)).reverse()).toEqual(expected);
      expect(map.count(range)).toBe(expected.length);
      readers.push({ frozen: new FrozenRange(map, range), seen: [], expected });
      const overlay: Overlay = newTree();
      const changed = new Map(model);
      for (const each of [
        range.start,
        range.end,
        ...Array.from({ length: below(80) }, () => anyKey()),
      ]) {
        const next = below(2) ? fields(each) : null;
        overlay.set(each, { record: next && toRecord(next) });
        if (next === null) changed.delete(each);
        else changed.set(each, next);
      }
      expect(shown(scanWith(overlay, map, range))).toEqual(within(changed, range));
      expect(shown(scanWith(overlay, map, range, true)).reverse()).toEqual(within(changed, range));
    }
    for (const { frozen, seen, expected } of readers) {
      while (!frozen.isRead) seen.push(...shown(frozen.next(100)));
      expect(seen).toEqual(expected);
    }
    let bytes = 0;
    for (const { key, value } of model.values()) bytes += bytesPerKey + key.length + value.length;
    expect([map.size, map.bytes, map.listeners.size]).toEqual([model.size, bytes, 0]);
  });

  it('keeps values of each length apart', () => {
    const map = new OrderedMap();
    const all = Array.from({ length: 2100 }, (_, length) => fields(name(length), length, length));
    for (const each of [...all, ...all]) map.set(each);
    expect(shown(map.scan(allKeys))).toEqual(all.map(show));
  });

  const count = 20_000;
  const keysPerPage = (map: OrderedMap): number =>
    map.size / new Set(Array.from(map.scan(allKeys), ({ buffer }) => buffer)).size;

  it.each<[string, (at: number) => number]>([
    ['upwards', (at) => at],
    ['downwards', (at) => count - 1 - at],
    ['from both ends', (at) => (at % 2 ? count - (at + 1) / 2 : at / 2)],
    ['in 100 rows', (at) => (at % 100) * (count / 100) + Math.floor(at / 100)],
    ['scattered', (at) => (at * 7919) % count],
  ])('fills its pages if keys are added and thinned out %s', (_, keyAt) => {
    const map = new OrderedMap();
    const keys = Array.from({ length: count }, (_, at) => keyAt(at));
    for (const key of keys) map.set(fields(name(key)));
    expect(keysPerPage(map)).toBeGreaterThan(50);
    for (const key of keys) if (key % 100 !== 0) map.delete(name(key));
    expect(keysPerPage(map)).toBeGreaterThan(16);
  });

  it('joins small records after the large ones between them are deleted', () => {
    const map = new OrderedMap();
    for (let key = 0; key < 400; key += 1) map.set(fields(name(key), (key % 2) * 40_000));
    for (let key = 1; key < 400; key += 2) map.delete(name(key));
    expect(keysPerPage(map)).toBeGreaterThan(16);
  });

  it('takes little more memory than its bytes, and returns it', async () => {
    const before = await memoryInUse();
    const map = fill(new OrderedMap(), 50_000, 400);
    expect((await memoryInUse()) - before).toBeLessThan((1.5 * map.bytes) / mebibyte);
    for (let key = 0; key < 50_000; key += 1) map.delete(name(key));
    expect((await memoryInUse()) - before).toBeLessThan(5 + map.size);
  });
});

describe('a frozen range', () => {
  it('keeps no old value when it is dropped, ended, released or nearly read', async () => {
    const store = new Store();
    const map = fill(store.keys, 30, mebibyte);
    const before = await memoryInUse();
    snapshotPieces(store, true, false);
    const ended = snapshotPieces(store, true, false)[Symbol.iterator]();
    ended.next();
    const ranges = [0, 1, 2].map(() => new FrozenRange(map, allKeys));
    const [released, readEarly, readLate] = ranges;
    for (let step = 0; step < 29; step += 1) readEarly?.next(1);
    fill(map, 30, mebibyte);
    for (let step = 0; step < 29; step += 1) readLate?.next(1);
    ended.return?.();
    released?.release();
    fill(map, 30, mebibyte);
    expect(await memoryInUse()).toBeLessThan(before + 10);
    expect([ended, ...ranges]).toHaveLength(4);
  });

  it('does not copy records that were added after it', () => {
    const map = fill(new OrderedMap(), 1);
    const frozen = new FrozenRange(map, allKeys, 50_000);
    fill(fill(map, 20, 100_000), 20);
    expect(frozen.next(100)).toHaveLength(1);
  });

  it('counts each key once towards its limit, and fails beyond it', () => {
    const map = fill(new OrderedMap(), 20, 100_000);
    const frozen = new FrozenRange(map, allKeys, 1_000_000);
    for (const length of [98_000, 102_000]) fill(map, 9, length);
    expect(frozen.next(1)).toHaveLength(1);
    fill(map, 12);
    expect(() => frozen.next(1)).toThrow('too slowly');
    expect(map.listeners.size).toBe(0);
  });
});

function read(pieces: Iterable<Uint8Array>): Store {
  const store = new Store();
  for (const piece of pieces) readPiece(store, piece);
  return store;
}

describe.each([false, true])('the pieces of a snapshot, upgraded: %s', (isUpgraded) => {
  it('give back all entries, and are small', () => {
    const store = new Store();
    fill(store.keys, 10_000, 2).set(fields('\xff\0', mebibyte));
    const pieces = [...snapshotPieces(store, isUpgraded, false)];
    expect(pieces.filter(({ length }) => length > 300 << 10)).toHaveLength(1);
    expect(pieces.length).toBeGreaterThan(4);
    expect(shown(read(pieces).keys.scan(allKeys))).toEqual(shown(store.keys.scan(allKeys)));
  });

  it('share a few buffers if the reader allows it', () => {
    const store = new Store();
    fill(store.keys, 3000, 1000);
    expect(read(snapshotPieces(store, isUpgraded, true)).bytes).toBe(store.bytes);
    const pieces = [...snapshotPieces(store, isUpgraded, true)];
    expect(new Set(pieces.map(({ buffer }) => buffer)).size).toBeLessThan(pieces.length / 4);
  });

  it('are refused with a DecodeError when they are damaged', () => {
    const store = new Store();
    fill(store.keys, 2, 3);
    const [piece = new Uint8Array()] = snapshotPieces(store, isUpgraded, false);
    expect(() => read([piece, piece])).toThrow(DecodeError);
    expect(() => read([Uint8Array.of(9, ...piece.subarray(1))])).toThrow(DecodeError);
    for (let length = 0; length < piece.length; length += 1) {
      if (length % ((piece.length - 1) / 2) === 1) continue;
      expect(() => read([piece.subarray(0, length)])).toThrow(DecodeError);
    }
  });
});
