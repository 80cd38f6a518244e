/** A large state is encoded and decoded in steps, as the bytes that `snapshotCodec` reads. */
import { OrderedMap } from 'immutable';
import { describe, expect, it } from 'vitest';
import { joinBytes } from '../../adapters/codec/containers.js';
import { freezeLarge } from '../../adapters/codec/freeze-large.js';
import type { Steps } from '../../adapters/codec/large-state.js';
import {
  ChunksDecoder,
  chunksOf,
  encodeLarge,
  unsealLarge,
} from '../../adapters/codec/large-state.js';
import type { SealedState } from '../../adapters/codec/sealed-state.js';
import { offerSealOf, seal, snapshotCodec } from '../../adapters/codec/state-codec.js';
import type { Codec } from '../../adapters/codec/values.js';
import { byteCodec, DecodeError, valueCodec } from '../../adapters/codec/values.js';

const codec = valueCodec();
const rows = Array.from({ length: 3000 }, (_, id) => ({ id, note: `${id}`.padEnd(1000) }));
const entries = rows.map((row) => [`k${row.id}`, row] as const);

function finish<T>(steps: Steps<T> | null): T | null {
  let next = steps?.next();
  while (next?.done === false) next = steps?.next();
  return next?.value ?? null;
}

function bytesOf(state: unknown, by: Codec<unknown> = codec): Uint8Array | null {
  const parts = finish(encodeLarge(state, by));
  return parts && joinBytes([...chunksOf(parts)]);
}

function decode(bytes: Uint8Array, chunkLength: number, by: Codec<unknown> = codec): unknown {
  const decoder = new ChunksDecoder(by, snapshotCodec(by));
  for (let at = 0; at < bytes.length; at += chunkLength) {
    decoder.add(bytes.subarray(at, at + chunkLength));
  }
  return decoder.end();
}

const large = bytesOf({ rows }) as Uint8Array;

it.each<[string, object]>([
  ['a list', { rows }],
  ['an object with many keys', Object.fromEntries(entries)],
  ['a Map', new Map(entries)],
  ['a text', { text: 'x'.repeat(3e6), zero: -0 }],
])('%s comes back from the codec of 0.8, and unfrozen from its chunks', (_, state) => {
  const bytes = bytesOf(state) as Uint8Array;
  expect(snapshotCodec(codec).decode(bytes)).toEqual(state);
  const copy = decode(bytes, 100_000);
  expect(copy).toEqual(state);
  expect(Object.isFrozen(copy)).toBe(false);
});

it('freezes each part of a large state, in several steps', () => {
  const [key, value, member, inner, date] = [{}, {}, {}, [{}], new Date(0)];
  const [map, set] = [new Map([[key, value]]), new Set([member])];
  const list = Array.from({ length: 10_000 }, (_, id) => ({ id }));
  const state = { list, map, set, date, bytes: new Uint8Array(1), nested: { inner }, again: inner };
  const steps = freezeLarge(state);
  expect(steps.next().done).toBe(false);
  expect(finish(steps)).toBe(state);
  const parts = [state, list, ...list, key, value, member, inner, ...inner];
  expect(parts.filter((part) => !Object.isFrozen(part))).toEqual([]);
  for (const change of [() => map.clear(), () => set.clear(), () => date.setTime(1)]) {
    expect(change).toThrow("can't be changed in place");
  }
});

it('a Map has the same bytes as in one step', () => {
  const state = new Map(entries);
  const whole = snapshotCodec(codec).encode(state);
  expect(Buffer.compare(bytesOf(state) as Uint8Array, whole)).toBe(0);
});

it.each([31, 65_537, large.length])('decodes chunks of %i bytes', (length) => {
  const copy = decode(large, length) as { rows: typeof rows };
  expect(copy).toEqual({ rows });
  expect(copy.rows.some((row) => Object.isFrozen(row))).toBe(false);
});

it('decodes a large plain value, as 0.8 has written it', () => {
  expect(decode(codec.encode({ rows }), 100_000)).toEqual({ rows });
});

it('seals a state with an immutable collection, and opens it in steps', () => {
  const state = offerSealOf({ byKey: OrderedMap(new Map(entries)) }, OrderedMap(), seal);
  const bytes = bytesOf(state) as Uint8Array;
  expect(Buffer.compare(bytes, seal(state, OrderedMap()).$sealedState)).toBe(0);
  const sealed = decode(bytes, 100_000) as SealedState;
  expect(Buffer.compare(bytesOf(sealed) as Uint8Array, bytes)).toBe(0);
  const copy = finish(unsealLarge(sealed, { immutable: OrderedMap() })) as typeof state;
  expect([...copy.byKey]).toEqual(entries);
});

it.each<[string, unknown, Codec<unknown>]>([
  ['a small state', { rows: rows.slice(0, 100) }, codec],
  ['another codec', new Uint8Array(3e6), byteCodec],
  ['a value that the pieces refuse', { rows, last: () => 0 }, codec],
  ['a state above the limit of the codec', { rows }, valueCodec({ bytes: 2e6 })],
])('leaves %s to snapshotCodec', (_, state, by) => {
  expect(bytesOf(state, by)).toBeNull();
});

describe('decoding refuses', () => {
  it.each<[string, Uint8Array]>([
    ['the bytes end within a value', large.subarray(0, -1)],
    ['bytes follow the value', joinBytes([large, Uint8Array.of(0)])],
    ['expected a list of byte strings', large.with(2, 0xc0)],
  ])('with "%s"', (text, bytes) => {
    expect(() => decode(bytes, 100_000)).toThrow(new DecodeError(text));
  });

  it('more bytes than the limit of the codec', () => {
    expect(() => decode(large, 100_000, valueCodec({ bytes: 2e6 }))).toThrow('larger than');
    expect(decode(large, 100_000, valueCodec({ bytes: 4e6 }))).toEqual({ rows });
  });
});

it.each([0, 1, 3, 4])('cuts parts as it cuts their whole, from chunk %i on', (from) => {
  const whole = large.subarray(0, 900_000);
  const cuts = [0, 2, 2, 262_144, 300_000, 850_000];
  const parts = cuts.map((at, each) => whole.subarray(at, cuts[each + 1]));
  const textsOf = (chunks: Iterable<Uint8Array>): string[] =>
    Array.from(chunks, (chunk) => Buffer.from(chunk).toString('latin1'));
  const expected = [0, 1, 2, 3].map((at) => whole.subarray(at << 18, (at + 1) << 18));
  expect(textsOf(chunksOf(parts, from))).toEqual(textsOf(expected.slice(from)));
});
