/** States that can't be changed in place. */
import { List } from 'immutable';
import { describe, expect, it } from 'vitest';
import { freeze, freezeState } from '../../adapters/codec/freeze.js';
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

  it('is not searched again for what is frozen', () => {
    const old = freeze({ a: { b: 1 } });
    let reads = 0;
    const watched = new Proxy(old, {
      get: (...args): unknown => ((reads += 1), Reflect.get(...args)),
    });
    freeze({ old: watched, new: {} });
    expect(reads).toBe(0);
  });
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
  expect(() => freezeState({ match: /(?<user>\w+)@/.exec('a@') })).toThrow('without a prototype');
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
