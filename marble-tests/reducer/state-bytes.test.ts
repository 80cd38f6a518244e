/** Records of a similar length differ in memory by their keys. The figures are from real heaps. */
import { expect, it } from 'vitest';
import { Tally } from '../../adapters/reducer/memory/state-bytes.js';

const length = 20_000;

it.each<[string, (n: number) => object, number]>([
  ['no keys', () => ({}), 64],
  ['the same keys', (n) => ({ id: n, done: false }), 64],
  ['a key of its own', (n) => ({ [`k${n}`]: 0 }), 300],
  ['one of many keys', (n) => ({ [`k${n % 5000}`]: 0 }), 230],
  ['a low index', () => ({ 1000: 0 }), 12_200],
  ['high indices', () => ({ 2026: 0, 2027: 0 }), 210],
])('estimates a record with %s within 25 %%', (_, record, bytes) => {
  const tally = new Tally();
  Array.from(tally.count(Array.from({ length }, (_, n) => record(n))));
  expect(Math.abs(tally.heap / length / bytes - 1)).toBeLessThan(0.25);
});
