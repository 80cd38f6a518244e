import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { stateCodec } from '../../adapters/codec/state-codec.js';
import { DecodeError, textCodec, valueCodec } from '../../adapters/codec/values.js';

const states = stateCodec(valueCodec<unknown>());

it('gives a plain value the bytes of valueCodec, and leaves other codecs as they are', () => {
  const value = { list: [1, 'two', new Date(3)] };
  expect(states.encode(value)).toEqual(valueCodec().encode(value));
  const derived = { ...valueCodec(), encode: (text: string) => textCodec.encode(text) };
  expect([textCodec, derived].filter((codec) => stateCodec(codec as never) !== codec)).toEqual([]);
});

it('decodes a Map to one that has the same bytes, and can be changed', () => {
  const bytes = states.encode(new Map([['tags', new Set(['x'.repeat(300_000)])]]));
  const decoded = states.decode(bytes) as Map<string, unknown>;
  expect(states.encode(decoded).join()).toBe(bytes.join());
  expect(decoded.delete('tags')).toBe(true);
});

it.each([
  ['a subclass of Map', new (class extends Map {})(), {}],
  ['a class instance', [new Set(), new URL('https://example.org')], {}],
  ['larger than', new Set(['x'.repeat(100)]), { bytes: 50 }],
  ['nested too deeply', [[[new Set()]]], { depth: 2 }],
])('refuses what it would not restore, and keeps the given limits: %s', (_, state, options) => {
  expect(() => stateCodec(valueCodec(options)).encode(state)).toThrow(TypeError);
});

it('throws only a DecodeError, whatever the bytes', async () => {
  const bytes = states.encode(new Map([[1, new Set([2, 'three'])]]));
  const change = fc.tuple(fc.nat(bytes.length - 1), fc.nat(255), fc.nat(bytes.length));
  await fc.assert(
    fc.property(change, ([at, byte, length]) => {
      try {
        states.decode(bytes.with(at, byte).subarray(0, length));
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
      }
    }),
  );
});
