/** A snapshot gives back its state, or is refused. */
import { List, OrderedMap } from 'immutable';
import { describe, expect, it } from 'vitest';
import { estimateSize } from '../../adapters/codec/estimate-size.js';
import { decodePieces, encodePieces } from '../../adapters/codec/pieces.js';
import { inlineSnapshots, saveAndLoad } from '../../adapters/codec/snapshot-store.js';
import { snapshotCodec, stateCodec } from '../../adapters/codec/state-codec.js';
import type { Codec } from '../../adapters/codec/values.js';
import { textCodec, valueCodec } from '../../adapters/codec/values.js';

/** As the Buffer of Node. */
class Buffer extends Uint8Array {}
class Order {
  id = 1;
}

const through = (codec: Codec<unknown>) => async (state: unknown) =>
  codec.decode(codec.encode(state));
const files = saveAndLoad(inlineSnapshots);

describe.each<[string, (state: unknown) => Promise<unknown>]>([
  ['valueCodec as snapshots', through(snapshotCodec(valueCodec()))],
  ['stateCodec', through(stateCodec(valueCodec()))],
  ['saveAndLoad', async (state) => files.load(await files.save(state))],
  ['small pieces', (state) => decodePieces(encodePieces(state, { pieceBytes: 64 }))],
])('%s', (_, restore) => {
  it.each<[string, unknown]>([
    ['without a prototype', Object.create(null)],
    ['a Buffer', new Buffer(1)],
    ['holes', new Array(2)],
    ['named properties', Object.assign(Array<number>(20_000).fill(0), { total: 0 })],
    ['a subclass of Map', new (class extends Map {})()],
    ['a subclass of Date', new (class extends Date {})(0)],
    ['a symbol', { [Symbol('key')]: 1 }],
    ['an instance of Order', new Order()],
    ['a function', () => 1],
  ])('refuses a value by its kind and path: %s', async (kind, value) => {
    const refused = restore({ sum: 1, rows: [0, { value }] });
    await expect(refused).rejects.toThrow(kind);
    await expect(refused).rejects.toThrow('(at state.rows[1].value)');
  });

  it.each([
    [-0],
    [{ zeros: [-0, 0, -Number.MIN_VALUE, NaN], at: new Date(1), bytes: Uint8Array.of(1, 2) }],
    [new Map([['a', { b: -0 }]])],
  ])('restores -0 in %o', async (state) => {
    expect(await restore(state)).toStrictEqual(state);
  });
});

describe("a user's codec for snapshots", () => {
  const json: Codec<unknown> = {
    encode: (state) => textCodec.encode(JSON.stringify(state)),
    decode: (bytes) => JSON.parse(textCodec.decode(bytes)) as unknown,
  };

  it.each<[string, unknown]>([
    ['an instance of Map as a plain object', new Map([[1, 2]])],
    ['an instance of Date as a string', new Date(0)],
    ['an instance of Order as a plain object', new Order()],
    ['NaN as null', NaN],
  ])('is refused if it gives back %s', (change, value) => {
    expect(() => snapshotCodec(json).encode({ rows: [value] })).toThrow(
      `${change} (at state.rows[0])`,
    );
  });

  it('is refused if it can not decode its own bytes', () => {
    const codec = snapshotCodec({ ...json, encode: () => Uint8Array.of(1) });
    expect(() => codec.encode({})).toThrow("can't decode its own bytes");
  });

  it('may reorder keys, and drop undefined fields and the sign of 0', () => {
    const codec = snapshotCodec({ ...json, decode: () => ({ c: 0, a: [1] }) });
    expect(() => codec.encode({ a: [1], b: undefined, c: -0 })).not.toThrow();
  });

  it('may build immutable collections anew', () => {
    const codec = snapshotCodec<unknown>({ ...json, decode: () => OrderedMap({ b: List([1]) }) });
    expect(() => codec.encode(OrderedMap({ a: List(), b: List([1]) }).delete('a'))).not.toThrow();
  });
});

describe('the estimated size of a state', () => {
  const rows = Array.from({ length: 20_000 }, (_, id) => ({ id, text: 'x'.repeat(id % 200) }));

  it.each<[string, unknown]>([
    ['an array', { rows }],
    ['an object', Object.fromEntries(rows.entries())],
    ['a Map', new Map(rows.entries())],
    ['an OrderedMap', OrderedMap(rows.entries())],
    ['one large item among small ones', ['x'.repeat(1 << 20), ...rows]],
  ])('is within a factor of two for %s', (_, state) => {
    const pieces = [...encodePieces(state, { immutable: List() })];
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    expect(Math.abs(Math.log2(estimateSize(state) / bytes))).toBeLessThan(1);
  });

  it('is finite for a circular state', () => {
    const state: unknown[] = [];
    state.push(state, state);
    expect(estimateSize(state)).toBeLessThan(Infinity);
  });
});
