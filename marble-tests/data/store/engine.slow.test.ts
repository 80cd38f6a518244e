/** The ordered map and its snapshots, against copies of a Map. */
import { describe, expect, it } from 'vitest';
import { DecodeError } from '../../../adapters/codec/values.js';
import type { Keyspace } from '../../../adapters/data/store/engine/keyspace.js';
import { FrozenRange } from '../../../adapters/data/store/frozen-range.js';
import { allKeys } from '../../../adapters/data/store/keys.js';
import { OrderedMap } from '../../../adapters/data/store/engine/ordered-map.js';
import { readPiece, snapshotPieces } from '../../../adapters/data/store/engine/snapshot-pieces.js';
import { Store } from '../../../adapters/data/store/store.js';
import { memoryInUse } from '../../memory.js';
import { fields, fill, mebibyte, name, recordsAcceptance, shown } from './records-acceptance.js';

describe('the map', () => {
  recordsAcceptance(() => new OrderedMap());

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
    const store = new Store().keyspace;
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

function read(pieces: Iterable<Uint8Array>): Keyspace {
  const store = new Store().keyspace;
  for (const piece of pieces) readPiece(store, piece);
  return store;
}

describe.each([false, true])('the pieces of a snapshot, upgraded: %s', (isUpgraded) => {
  it('give back all entries, and are small', () => {
    const store = new Store().keyspace;
    fill(store.keys, 10_000, 2).set(fields('\xff\0', mebibyte));
    const pieces = [...snapshotPieces(store, isUpgraded, false)];
    expect(pieces.filter(({ length }) => length > 300 << 10)).toHaveLength(1);
    expect(pieces.length).toBeGreaterThan(4);
    expect(shown(read(pieces).keys.scan(allKeys))).toEqual(shown(store.keys.scan(allKeys)));
  });

  it('share a few buffers if the reader allows it', () => {
    const store = new Store().keyspace;
    fill(store.keys, 3000, 1000);
    expect(read(snapshotPieces(store, isUpgraded, true)).bytes).toBe(store.bytes);
    const pieces = [...snapshotPieces(store, isUpgraded, true)];
    expect(new Set(pieces.map(({ buffer }) => buffer)).size).toBeLessThan(pieces.length / 4);
  });

  it('are refused with a DecodeError when they are damaged', () => {
    const store = new Store().keyspace;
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
