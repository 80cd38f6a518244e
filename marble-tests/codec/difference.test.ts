/** One comparison by content serves the checks of reducers, codecs and diagrams. */
import * as immutable from 'immutable';
import { describe, expect, it } from 'vitest';
import { differenceOf } from '../../adapters/codec/difference.js';

const { List, OrderedMap, OrderedSet, Range, Seq, Stack } = immutable;
const Point = immutable.Record({ x: 0 });

/** A ring of `length` objects. */
function ring(length: number, value: number): object {
  const links = Array.from({ length }, () => ({ value, next: {} }));
  links.forEach((link, at) => (link.next = links[(at + 1) % length] ?? {}));
  return links[0] ?? {};
}

it.each<[string, (n: number) => unknown, string]>([
  ['a field', (n) => ({ items: [{}, { price: n }] }), '.items[1].price'],
  ['a missing field', (n) => (n === 1 ? { 'a b': undefined } : {}), '["a b"]'],
  ['the sign of zero', (n) => (n === 1 ? 0 : -0), ''],
  ['a Date', (n) => new Date(n === 1 ? NaN : 0), ''],
  ['a value of a Map', (n) => new Map([['ann', { n }]]), '.ann.n'],
  ['the order of a Set', (n) => new Set([n, 3 - n]), '[1]'],
  ['the last of 9 bytes', (n) => new Uint8Array(10).fill(n, 9).subarray(1), ''],
  ['the first of 8 bytes', (n) => new Uint8Array(8).fill(n, 0, 1).buffer, ''],
  ['the type of bytes', (n) => (n === 1 ? new Uint8Array(1) : new Int8Array(1)), ''],
  ['the message of an Error', (n) => new Error(String(n)), '.message'],
  ['the class of an Error', (n) => (n === 1 ? new Error() : new TypeError()), '.name'],
  ['the cause of an Error', (n) => new Error('no', { cause: n }), '.cause'],
  ['a RegExp', (n) => new RegExp('a', n === 1 ? 'g' : ''), ''],
  ['a boxed value', (n) => Object(BigInt(n)) as object, ''],
  ['a cycle', (n) => ring(2, n), '.value'],
  ['a List', (n) => List([0, { n }]), '[1].n'],
  ['a Stack', (n) => Stack([n]), '[0]'],
  ['a Record', (n) => Point({ x: n }), '.x'],
  ['a lazy Seq', (n) => Seq([1]).map(() => n), '[0]'],
  ['an endless Range', (n) => Range(n, Infinity), ''],
  ['an OrderedMap', (n) => OrderedMap({ a: { n } }), '.a.n'],
  ['an OrderedSet', (n) => OrderedSet([{ n }]), '[0].n'],
  ['an unordered Map', (n) => immutable.Map({ a: n }), '.a'],
  ['an unordered Set', (n) => immutable.Set([{}, { n }]), ''],
  ['the type of a collection', (n) => (n === 1 ? List() : Stack()), ''],
])('finds a difference in %s', (_, make, path) => {
  expect(differenceOf(make(1), make(1))).toBeNull();
  expect(differenceOf(make(1), make(2))?.path).toBe(path);
});

const doubled = (): unknown => Array.from({ length: 60 }).reduce((part) => [part, part], []);
const nested = (): unknown => Array.from({ length: 50_000 }).reduce((part) => [part], []);
const floats = (bits: number) => new Float32Array(Uint32Array.of(bits).buffer);

it.each<[string, unknown, unknown]>([
  ['the order of keys', { a: 1, b: 2 }, { b: 2, a: 1 }],
  ['two functions', [() => 1], [() => 2]],
  ['cycles of two lengths', ring(2, 1), ring(3, 1)],
  ['60 levels of shared arrays', doubled(), doubled()],
  ['50,000 levels', nested(), nested()],
  ['the bits of NaN', floats(0x7fc00000), floats(0xffc00000)],
  ['the history of a List', List([0, 1, 2]).shift(), List([1, 2])],
  ['the history of an OrderedMap', OrderedMap({ a: 1, b: 2 }).remove('a'), OrderedMap({ b: 2 })],
  ['the order of an unordered Set', immutable.Set([{ a: 1 }, 2]), immutable.Set([2, { a: 1 }])],
])('finds none in %s', (_, one, other) => {
  expect(differenceOf(one, other)).toBeNull();
});

describe('two successors of 20,000 items are compared without reading them', () => {
  const items = Array.from({ length: 20_000 }, (_, id) => ({ id }));
  const map = OrderedMap(items.map((item) => [item.id, item]));
  const [list, set] = [List(items), OrderedSet(items)];

  it.each<[string, object, () => unknown]>([
    ['List', list, () => list.set(5, { id: -1 })],
    ['OrderedMap', map, () => map.set(5, { id: -1 }).remove(7)],
    ['OrderedSet', set, () => set.add({ id: -1 })],
  ])('%s', (_, collection, next) => {
    const [one, other] = [next(), next()] as [object, object];
    const entries = (): never => {
      throw new Error(`all items of a ${collection.constructor.name} were read`);
    };
    Object.defineProperty(one, 'entries', { value: entries });
    expect(differenceOf({ part: one }, { part: other })).toBeNull();
  });
});
