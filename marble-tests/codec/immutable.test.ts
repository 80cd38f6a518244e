/** States that share their structure, with the package `immutable`. */
import * as fc from 'fast-check';
import * as immutable from 'immutable';
import { List, OrderedMap, OrderedSet } from 'immutable';
import { describe, expect, it } from 'vitest';
import { findImmutable } from '../../adapters/codec/immutable.js';
import { encodePieces, PiecesDecoder } from '../../adapters/codec/pieces.js';
import { plainValue } from './arbitraries.js';

function copyOf<T>(value: T, pieceBytes = 64): T {
  const options = { pieceBytes, immutable: List() };
  const decoder = new PiecesDecoder<T>(options);
  for (const piece of encodePieces(value, options)) decoder.add(piece);
  return decoder.end();
}

const key = fc.constantFrom('a', 'b', 'c', 'd', 'e', 1, 2, 3, null);
const value = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', maxDepth: 3 },
    plainValue,
    fc.array(fc.tuple(key, tie('value'))).map((entries) => OrderedMap(entries)),
    fc.array(tie('value')).map((items) => List(items)),
    fc.array(key).map((items) => OrderedSet(items)),
    fc.record({ nested: tie('value') }, { noNullPrototype: true }),
  ),
})).value;

describe('immutable collections in pieces', () => {
  it('come back as collections of the package that the program has', async () => {
    await fc.assert(
      fc.property(value, (each) => {
        expect(copyOf(each)).toStrictEqual(each);
      }),
      { numRuns: 200 },
    );
    expect(copyOf(OrderedMap({ a: List([1]) }))).toBeInstanceOf(OrderedMap);
  });

  it('have the order of the original after the same changes, so replicas agree', async () => {
    const change = fc.record({ key: fc.nat(40), isDeleted: fc.boolean() });
    type Change = { readonly key: number; readonly isDeleted: boolean };
    const apply = (map: OrderedMap<number, boolean>, changes: readonly Change[]) =>
      changes.reduce(
        (all, { key, isDeleted }) => (isDeleted ? all.delete(key) : all.set(key, true)),
        map,
      );
    await fc.assert(
      fc.property(fc.array(change, { size: '+1' }), fc.array(change), (earlier, later) => {
        const original = apply(OrderedMap(), earlier);
        const changed = apply(original, later);
        expect([...apply(copyOf(original), later).keys()]).toEqual([...changed.keys()]);
      }),
    );
  });

  it.each([
    ['Map', immutable.Map()],
    ['Set', immutable.Set()],
  ])('may not be a %s, whose order changes at a restart', (type, collection) => {
    expect(() => copyOf({ a: collection })).toThrow(`use an Ordered${type}`);
  });

  it('are refused where the program could not read them again', () => {
    const fault = 'put one into initialState too';
    expect(() => [...encodePieces(List())]).toThrow(fault);
    const [piece = new Uint8Array()] = encodePieces(List(), { immutable: List() });
    expect(() => new PiecesDecoder().add(piece)).toThrow(fault);
  });

  it('are found in a state, to make others from them', () => {
    const list = List([1]);
    expect(findImmutable({ a: new Map([['b', [new Date(), null, list]]]) })).toBe(list);
    expect(findImmutable({ a: [new Uint8Array(9), 'b'], c: new Set([1]) })).toBeNull();
  });
});
