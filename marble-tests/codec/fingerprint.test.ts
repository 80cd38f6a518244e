import * as fc from 'fast-check';
import { List, OrderedMap } from 'immutable';
import { expect, it } from 'vitest';
import { fingerprintOf } from '../../adapters/codec/fingerprint.js';
import { decodePieces, encodePieces } from '../../adapters/codec/pieces.js';

const long = 'x'.repeat(200_000);
const values: unknown[] = [
  ...[null, undefined, true, false, 0, 1, 0.5, NaN, 2 ** 40, 1n, 2n ** 80n, '', '1', 'ab', 'ba'],
  ...[[], {}, [[]], [1, 2], [2, 1], [[1], 2], { a: 1, b: 2 }, { a: 2, b: 1 }, { a: null }],
  ...[new Set([1, 2]), new Set([2, 1]), new Map([[1, 2]]), OrderedMap([[1, 2]]), List([1, 2])],
  ...[new Date(1), new Date(2), Uint8Array.of(1), Uint8Array.of(2), `${long}a`, `${long}b`],
];

it('different values have different fingerprints', () => {
  expect(new Set(values.map((value) => fingerprintOf(value))).size).toBe(values.length);
});

it('stored fingerprints stay valid', () => {
  expect(fingerprintOf(values)).toMatchInlineSnapshot(`980502475`);
});

it('a snapshot keeps the fingerprint', async () => {
  const options = { immutable: List() };
  const leaves = [fc.double(), fc.bigInt(), fc.string(), fc.date({ noInvalidDate: true })];
  const anything = fc.anything({ key: fc.string({ maxLength: 5 }), values: leaves, withSet: true });
  const keeps = async (value: unknown): Promise<void> => {
    const restored = await decodePieces(encodePieces(value, options), options);
    expect(fingerprintOf(restored)).toBe(fingerprintOf(value));
  };
  await keeps([values, -0, [undefined]]);
  await fc.assert(fc.property(anything, keeps));
});

it('a circular value has the fingerprint 0', () => {
  const circle: unknown[] = [];
  circle.push(circle, circle);
  expect(fingerprintOf(circle)).toBe(0);
});
