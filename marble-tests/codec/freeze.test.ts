/** States that can't be changed in place. */
import { createNextState as produce, createSlice } from '@reduxjs/toolkit';
import * as fc from 'fast-check';
import { List, OrderedMap, OrderedSet, Range, Record as RecordOf } from 'immutable';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import {
  freeze,
  freezeRest,
  freezeState,
  freezeUntried,
  isChangeInPlace,
  isStateRefusal,
} from '../../adapters/codec/freeze.js';
import { validateRestorable } from '../../adapters/codec/restorable.js';
import { encodePieces, PiecesDecoder } from '../../adapters/codec/pieces.js';

interface State {
  readonly users: Record<string, { tags: string[] }>;
  readonly map: Map<string, { count: number }>;
  readonly set: Set<unknown>;
}
const state = (): State => ({
  users: { a: { tags: ['x'] } },
  map: new Map([['a', { count: 1 }]]),
  set: new Set([[1]]),
});
const restored = (): State => {
  const decoder = new PiecesDecoder<State>();
  for (const piece of encodePieces(state(), { pieceBytes: 64 })) decoder.add(piece);
  return decoder.end();
};

const changes: readonly [string, (state: State) => unknown][] = [
  ['a property', ({ users }) => (users['b'] = { tags: [] })],
  ['a property that is deleted', ({ users }) => delete users['a']],
  ['an item of an array', ({ users }) => users['a']?.tags.push('y')],
  ['a Map', ({ map }) => map.set('a', { count: 2 })],
  ['an entry that is deleted', ({ map }) => map.delete('a')],
  ['a Map that is cleared', ({ map }) => map.clear()],
  ['a value in a Map', ({ map }) => ((map.get('a') as { count: number }).count += 1)],
  ['a Set', ({ set }) => set.add(1)],
  ['a Set that is cleared', ({ set }) => set.clear()],
  ['an item in a Set', ({ set }) => ([...set][0] as number[]).push(1)],
];

describe('a frozen state', () => {
  it.each(changes)('throws a TypeError when a reducer changes %s', (_, change) => {
    expect(() => change(freeze(state()))).toThrow(TypeError);
  });

  it.each(changes)('is what a snapshot gives, too: %s', (_, change) => {
    expect(() => change(restored())).toThrow(TypeError);
  });

  it('can be copied, and the copy can be changed', () => {
    const { users, map, set } = freeze(state());
    expect({ ...users, b: { tags: [] } }).toHaveProperty('b');
    expect(new Map(map).set('b', { count: 1 }).size).toBe(2);
    expect(new Set(set).add(1).size).toBe(2);
    expect(structuredClone(map).set('b', { count: 1 }).size).toBe(2);
  });

  it('may have bytes, dates, immutable collections, and itself in it', () => {
    const all = { bytes: Uint8Array.of(1), date: new Date(0), list: List([1]), self: {} };
    all.self = all;
    expect(freeze(all)).toBe(all);
    expect(all.list.hashCode()).toBe(List([1]).hashCode());
  });

  it.each<[string, (old: object) => [before: unknown, after: unknown]]>([
    ['at the same place', (old) => [{ old }, { old, new: {} }]],
    ['in a list that has lost items', (old) => [[{}, {}, {}, old], [old]]],
    ['in a list that has gained one', (old) => [[old], [{}, old]]],
    [
      'in a Map',
      (old) => [
        new Map([[1, old]]),
        new Map([
          [1, old],
          [2, {}],
        ]),
      ],
    ],
    [
      'in an OrderedMap',
      (old) => {
        const map = OrderedMap(Range(0, 2000).map((key) => [key, old]));
        return [map, map.set(2000, {}).set(7, {})];
      },
    ],
    [
      'in a large part that has moved',
      (old) => {
        const part = [old, ...Array.from({ length: 100 }, () => ({}))];
        return [{ open: part }, { closed: part }];
      },
    ],
  ])('is not searched again for what the previous state has %s', (_, statesWith) => {
    let reads = 0;
    const old = new Proxy(
      { a: 1 },
      { ownKeys: (target) => ((reads += 1), Reflect.ownKeys(target)) },
    );
    const [before, after] = statesWith(old);
    freezeState(before);
    reads = 0;
    freezeState(after, before);
    expect(reads).toBe(0);
  });

  it('may be very deep, or have a getter that throws', () => {
    const last = {};
    let list = last;
    for (let count = 0; count < 100_000; count += 1) list = { next: list };
    const broken = {
      get field(): never {
        throw new Error('no');
      },
    };
    freeze([broken, list]);
    expect(Object.isFrozen(last)).toBe(true);
  });
});

class Account {
  balance = 5;
}

function errorOf(step: () => unknown): unknown {
  try {
    return step();
  } catch (error) {
    return error;
  }
}

describe.each([freeze, freezeState])('%o', (frozen) => {
  const rows = (length: number) => Array.from({ length }, () => ({ balance: 5 }));

  it.each<[string, (row: Account) => unknown]>([
    ['an OrderedMap', (row) => OrderedMap([...rows(5000), row, ...rows(40)].entries())],
    ['a List', (row) => List([row, ...rows(5000)])],
    ['an OrderedSet', (row) => OrderedSet([row])],
    ['a Record', (row) => RecordOf({ row: {}, endless: Range(0, Infinity) })({ row })],
    ['a key of a Map', (row) => new Map([[row, 1]])],
    ['a key of a Map, behind a text', (row) => new Map<unknown, number>([['a', 1]]).set(row, 2)],
    ['a value of a Map, behind a number', (row) => new Map([1, row].entries())],
    ['a Set, behind a number', (row) => new Set([1, row])],
    ['an object that the program has frozen', (row) => Object.freeze({ row })],
    ['an instance', (row) => Object.assign(new Account(), { row })],
  ])('makes a change throw within %s', (_, around) => {
    for (const row of [{ balance: 5 }, new Account()]) {
      frozen(around(row));
      expect(errorOf(() => (row.balance -= 5))).toSatisfy(isChangeInPlace);
    }
  });

  it('makes the setters of a Date throw, and keeps it equal to others', () => {
    const { at } = frozen({ at: new Date(0) });
    expect(errorOf(() => at.setUTCHours(1))).toSatisfy(isChangeInPlace);
    expect(at).toStrictEqual(new Date(0));
    expect(new Date(at).setTime(1)).toBe(1);
  });
});

it('freezes each new value of immutable collections, which go on working', async () => {
  // These keys have equal hashes, and a node with many of them builds an index when it is read.
  const keyOf = (key: number) =>
    key
      .toString(2)
      .padStart(8, '0')
      .replace(/./g, (bit) => (bit === '0' ? 'Aa' : 'BB'));
  const steps = fc.array(fc.tuple(fc.nat(3), fc.nat(200)), { size: 'large' });
  const property = fc.property(steps, (all) => {
    let state = freezeState({ map: OrderedMap<unknown, object>(), list: List<object>() });
    for (const [kind, key] of all) {
      const { map, list } = state;
      const next = [
        () => ({ map: map.set(key, {}), list: list.push({}) }),
        () => ({ map: map.set(keyOf(key), [{}]), list: list.unshift({}) }),
        () => ({ map: map.delete(key).delete(keyOf(key)), list: list.shift() }),
        () => ({ map: map.withMutations((each) => each.set(key, {})), list: list.set(key, {}) }),
      ][kind]?.();
      state = freezeState(next ?? state, state);
      expect([...state.map.values(), ...state.list].every(Object.isFrozen)).toBe(true);
      expect(state.map.keySeq().every((each) => state.map.has(each))).toBe(true);
    }
  });
  await fc.assert(property, { numRuns: 30 });
});

it('takes the states of zod, immer and Redux Toolkit', () => {
  const parsed = z
    .object({ list: z.array(z.number().optional()), byId: z.record(z.string(), z.date()) })
    .parse({ list: [1, undefined], byId: { a: new Date(0) } });
  const first = freezeState(parsed);
  const second = freezeState(
    produce(first, ({ list }) => void list.push(2)),
    first,
  );
  const { reducer, actions } = createSlice({
    name: 'lists',
    initialState: second,
    reducers: { drop: ({ list }) => void list.shift() },
  });
  expect(freezeState(reducer(second, actions.drop()), second).list).toEqual([undefined, 2]);
});

it('a refusal names the path, also within a collection', () => {
  const orders = OrderedMap(Range(0, 100).map((key): [string, unknown] => [`o${key}`, {}]));
  const before = freezeState({ orders });
  const after = { orders: orders.set('o7', { lines: [1, new Array(2)] }) };
  const error = errorOf(() => freezeState(after, before));
  expect(String(error)).toMatch(/holes.* \(at state\.orders\.get\("o7"\)\.lines\[1\]\)$/);
  expect([isStateRefusal(error), isChangeInPlace(error)]).toEqual([true, false]);
});

it('an untried entry may leave holes, dates and values of collections open until a tried one', () => {
  const row = { balance: 5 };
  const state = freezeUntried({ cells: new Array<number>(9), at: new Date(0), rows: List([row]) });
  expect([state.at.setTime(1), (row.balance -= 5)]).toEqual([1, 0]);
  expect(errorOf(() => freezeUntried([Object.create(null) as object]))).toSatisfy(isStateRefusal);
  freezeRest(state);
  expect(errorOf(() => (row.balance -= 5))).toSatisfy(isChangeInPlace);
});

/** As the Buffer of Node. */
class Buffer extends Uint8Array {}

it.each([
  ['a Buffer', { hash: new Buffer(1) }, 'new Uint8Array(buffer)'],
  ['an object without a prototype', [Object.create(null) as object], 'use a Map'],
])('refuses %s in a state: a snapshot brings back another type', (_, state, hint) => {
  expect(() => freezeState(state)).toThrow(hint);
  expect(freeze(state)).toBe(state);
});

it('refuses a match with named groups in a state: a snapshot would lose the groups', () => {
  expect(() => freezeState({ match: /(?<user>\w+)@/.exec('a@') })).toThrow('such as a match');
});

it('does not visit the holes of a sparse array', () => {
  let reads = 0;
  const sparse = new Proxy(Object.assign([], { 1000: {} }), {
    get: (...args): unknown => ((reads += 1), Reflect.get(...args)),
  });
  freeze(sparse);
  expect(reads).toBe(1);
});

it('refuses a constant of the reducer each time, as a restarted node does', () => {
  const constant = { inner: { hash: new Buffer(1) }, self: {} };
  constant.self = constant;
  for (let times = 0; times < 3; times += 1) {
    expect(() => freezeState({ constant })).toThrow('Buffer');
  }
});

it.each<[string, object, string]>([
  ['a match', /@/.exec('a@') ?? [], '[...array]'],
  ['an array with holes', new Array<number>(9), '[...array]'],
  ['an array with one hole and one name', Object.assign(new Array(1), { a: 1 }), '[...array]'],
  ['a subclass of Array', new (class extends Array {})(), 'subclass'],
  ['a subclass of Map', new (class extends Map {})(), 'subclass'],
  ['a Buffer', new Buffer(1), 'Buffer'],
])('finds that a snapshot would change %s', (_, value, hint) => {
  expect(validateRestorable(value)).toContain(hint);
});

it('finds no fault in values that a snapshot restores', () => {
  const values = [{}, [undefined, 1], new Map(), new Set(), new Date(0), Uint8Array.of(1), List()];
  expect(values.filter((each) => validateRestorable(each))).toEqual([]);
});

it.each([freeze, freezeState, freezeUntried])('%o adds no key to a large array', (frozen) => {
  const range = () => Array.from({ length: 1000 }, (_, at) => at);
  expect(Reflect.ownKeys(frozen(range()))).toEqual(Reflect.ownKeys(range()));
});
