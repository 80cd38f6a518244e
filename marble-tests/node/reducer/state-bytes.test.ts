/** Records of a similar length differ in memory by their keys. The figures are from real heaps. */
import { expect, it } from 'vitest';
import { Tally } from '../../../adapters/state-machine/memory/state-bytes.js';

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

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const recordOf = (count: number, key: (n: number) => string | number): object =>
  Object.fromEntries(numbers(count).map((n) => [key(n), 0]));

// A higher estimate could make a state full that fitted before the upgrade.
it.each<[string, unknown, number, number]>([
  ['a full Map', new Map(numbers(1024).entries()), 28800, 45184],
  ['a Map that has just grown', new Map(numbers(1025).entries()), 57472, 45228],
  ['a full Set', new Set(numbers(1024)), 20608, 30848],
  ['a Set that has just grown', new Set(numbers(1025)), 41088, 30878],
  ['a record of 20 keys', recordOf(20, (n) => `key${n}`), 1368, 1698],
  ['a record of 22 keys', recordOf(22, (n) => `key${n}`), 2184, 1856],
  ['dense indices', recordOf(1000, (n) => n), 10392, 12212],
  ['sparse indices', recordOf(700, (n) => 17 * n), 96304, 37928],
  ['an empty list', [], 40, 56],
  ['a text of 8 letters', 'abcdefgh', 32, 36],
  ['a text of 9 letters', 'abcdefghi', 40, 37],
  ['16 bytes', new Uint8Array(16), 224, 280],
  ['100 bytes', new Uint8Array(100), 308, 364],
])('estimates %s no higher than releases 0.3 and 0.4', (_, value, ...earlier) => {
  const tally = new Tally();
  Array.from(tally.count(value));
  expect(tally.heap + tally.buffers).toBeLessThanOrEqual(Math.min(...earlier));
  expect(tally.heap + tally.buffers).toBeGreaterThan(0.9 * Math.min(...earlier));
});

it.each<[string, unknown]>([
  ['a text', 'a text with € in it'],
  ['an order', { id: 'order-1234567890', lines: [{ sku: 'a', price: 1.5 }], at: new Date(0) }],
  ['records as collections', [recordOf(30, (n) => `key${n}`), recordOf(3, (n) => n)]],
  ['collections and bytes', new Map([['a', new Set([1n, new Uint8Array(100)])]])],
])('counts %s at once as it does in steps', (_, value) => {
  const [atOnce, inSteps] = [new Tally(), new Tally()];
  atOnce.countAtOnce(value);
  Array.from(inSteps.count(value));
  expect(atOnce).toEqual(inSteps);
});

it('refuses to count a circular value at once', () => {
  const list: unknown[] = [];
  list.push(list);
  expect(() => new Tally().countAtOnce(list)).toThrow('nested too deeply');
});
