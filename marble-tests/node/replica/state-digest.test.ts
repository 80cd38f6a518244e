/** The digest with which an observer checks its state. */
import * as fc from 'fast-check';
import { List, OrderedMap, OrderedSet, Range } from 'immutable';
import { expect, it } from 'vitest';
import { encodePieces, PiecesDecoder } from '../../../adapters/codec/pieces.js';
import { StateDigest } from '../../../adapters/node/replica/state/state-digest.js';

function digestOf(...states: unknown[]): number {
  const digest = new StateDigest();
  for (const state of states) Array.from(digest.update(state));
  return digest.value;
}

const pairs = (...keys: string[]) => keys.map((key): [string, number] => [key, 1]);
const samples: unknown[] = [
  ...[undefined, null, false, 0, NaN, '', 'a', 1n, new Date(1), Uint8Array.of(1)],
  ...[[], [undefined], [1, 2], [2, 1], [[1], 2], [[1, 2]], List([1, 2]), List([2, 1])],
  ...[{}, { a: undefined }, { a: { b: 1 } }, { b: { a: 1 } }, { a: 1, b: 2 }, { a: 2, b: 1 }],
  ...[pairs('a', 'b', 'c'), pairs('a', 'c', 'b')].flatMap((entries) => [
    Object.fromEntries(entries),
    new Map(entries),
    OrderedMap(entries),
    new Set(entries),
    OrderedSet(entries.map(([key]) => key)),
  ]),
];

it('tells values, kinds and orders apart', () => {
  expect(new Set(samples.map((each) => digestOf(each))).size).toBe(samples.length);
});

it('has numbers that never change', () => {
  expect(digestOf(samples)).toBe(2_944_102_717);
});

it('is the same after a snapshot', () => {
  const options = { immutable: List() };
  const decoder = new PiecesDecoder(options);
  for (const piece of encodePieces(samples, options)) decoder.add(piece);
  expect(digestOf(decoder.end())).toBe(digestOf(samples));
});

it('does not depend on the state before', () => {
  for (const before of samples) {
    for (const after of samples) expect(digestOf([before], [after])).toBe(digestOf([after]));
  }
});

it('does not depend on how an OrderedMap or an OrderedSet came about', async () => {
  const step = fc.record({ from: fc.nat(1200), count: fc.nat(600), value: fc.nat(2) });
  const property = fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
    let [map, set] = [OrderedMap<number, number>(), OrderedSet<number>()];
    const states = steps.map(({ from, count, value }) => {
      for (let key = from; key <= from + count; key += 1) {
        map = value === 0 ? map.delete(key) : map.set(key, value);
        set = value === 0 ? set.delete(key) : set.add(key);
      }
      return [map, set];
    });
    expect(digestOf([], ...states, [map, set])).toBe(
      digestOf([OrderedMap([...map]), OrderedSet([...set])]),
    );
  });
  await fc.assert(property);
});

it('does not depend on how a Map or a Set came about', async () => {
  type Rows = [key: number, value: number][];
  const changes: ((rows: Rows, at: number, key: number) => Rows)[] = [
    (rows, at, key) => rows.toSpliced(at, 0, [key, at]),
    (rows, at, key) => rows.toSpliced(at, key % 5),
    (rows, at, key) => rows.map((row, each) => (each === at ? [row[0], key] : row)),
    (rows, at) => [...rows.slice(at), ...rows.slice(0, at)],
    (rows, at, key) => rows.toSpliced(at, 1).toSpliced(key, 0, ...rows.slice(at, at + 1)),
  ];
  const change = fc.tuple(fc.constantFrom(...changes), fc.nat(64), fc.nat(100));
  const property = fc.property(fc.array(fc.array(change, { maxLength: 4 })), (steps) => {
    let rows: Rows = Array.from({ length: 60 }, (_, key) => [key, 0]);
    const digest = new StateDigest();
    for (const step of [[], ...steps]) {
      for (const [apply, at, key] of step) rows = [...new Map(apply(rows, at, key))];
      const state = [new Map(rows), new Set(rows.map(([key]) => key))];
      Array.from(digest.update(state));
      expect(digest.value).toBe(digestOf(state));
    }
  });
  await fc.assert(property);
});

it('takes one slice for a small change of a large Map or Set, and many for a large one', () => {
  const keys = Range(0, 50_000).toArray();
  const stateOf = (all: number[]) => [new Map(all.map((key) => [key, 1])), new Set(all)];
  const digest = new StateDigest();
  Array.from(digest.update(stateOf(keys)));
  const changed = [-1, ...keys.toSpliced(700, 1).toSpliced(7, 1), 7];
  expect([...digest.update(stateOf(changed))]).toEqual([]);
  expect(digest.value).toBe(digestOf(stateOf(changed)));
  expect([...digest.update(stateOf(keys.toReversed()))].length).toBeGreaterThan(20);
  expect(digest.value).toBe(digestOf(stateOf(keys.toReversed())));
});

it('takes many slices for a large state, and one for a small change of it', () => {
  const rows = Range(0, 50_000).toArray();
  const before = { rows, map: OrderedMap(rows.entries()), set: OrderedSet(rows) };
  const after = { rows: [...rows, 1], map: before.map.delete(7), set: before.set.add(-1) };
  const digest = new StateDigest();
  expect([...digest.update(before)].length).toBeGreaterThan(20);
  expect([...digest.update(after)]).toEqual([]);
  expect(digest.value).toBe(digestOf(after));
});

it('throws for a cycle', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  expect(() => digestOf(cycle)).toThrow('circular');
});
