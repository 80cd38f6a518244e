/** Values that are split into pieces and come back as they were, and damaged pieces. */
import * as fc from 'fast-check';
import { pack } from 'msgpackr';
import { describe, expect, it, vi } from 'vitest';
import { checksumOf } from '../../adapters/codec/checksum.js';
import { decodePieces, encodePieces, PiecesDecoder } from '../../adapters/codec/pieces.js';
import { DecodeError, valueCodec } from '../../adapters/codec/values.js';
import { plainValue, text } from './arbitraries.js';

const runs = { numRuns: 150 };
/** So small that most values are split, and long texts too. */
const pieceBytes = fc.constantFrom(16, 64, 300, 10_000);

function decoded(pieces: Iterable<Uint8Array>): unknown {
  const decoder = new PiecesDecoder();
  for (const piece of pieces) decoder.add(piece);
  return decoder.end();
}

const key = fc.oneof(text, fc.integer(), fc.boolean(), fc.constant(null));
/** With Maps and Sets at any place. */
const value = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', maxDepth: 3 },
    plainValue,
    fc.array(tie('value')),
    fc.dictionary(text, tie('value'), { noNullPrototype: true }),
    fc.array(fc.tuple(key, tie('value'))).map((entries) => new Map(entries)),
    fc.array(tie('value')).map((items) => new Set(items)),
  ),
})).value;

describe('pieces', () => {
  it('give back the value, Maps and Sets too, wherever they split it', async () => {
    await fc.assert(
      fc.property(value, pieceBytes, (each, bytes) => {
        const result = decoded(encodePieces(each, { pieceBytes: bytes }));
        expect(result).toStrictEqual(each);
      }),
      runs,
    );
  });

  it('keep the order of keys, as valueCodec does', async () => {
    const codec = valueCodec<unknown>();
    await fc.assert(
      fc.property(plainValue, pieceBytes, (each, bytes) => {
        const result = decoded(encodePieces(each, { pieceBytes: bytes }));
        const expected = codec.decode(codec.encode(each));
        expect(codec.encode(result)).toEqual(codec.encode(expected));
      }),
      runs,
    );
  });

  it('are the same when the value comes from pieces: nodes compare their checksums', async () => {
    await fc.assert(
      fc.property(value, pieceBytes, (each, bytes) => {
        const pieces = [...encodePieces(each, { pieceBytes: bytes })];
        const again = encodePieces(decoded(pieces), { pieceBytes: bytes });
        // `toEqual` takes long for bytes.
        expect(checksumOf(again)).toBe(checksumOf(pieces));
      }),
      runs,
    );
  });

  it('are as many as the value needs, and none is much larger than asked for', async () => {
    const records = Array.from({ length: 10_000 }, (_, id) => ({ id, tags: ['a', 'b'] }));
    const large = { records, text: '𝄞'.repeat(300_000), bytes: new Uint8Array(1_000_000).fill(7) };
    const pieces = [...encodePieces(large)];
    expect(pieces.length).toBeGreaterThan(10);
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(800 << 10);
    async function* stored() {
      yield* pieces;
    }
    const { bytes, ...rest } = await decodePieces<typeof large>(stored());
    expect(rest).toEqual({ records, text: large.text });
    // `toEqual` takes seconds for a megabyte of bytes.
    expect([bytes.length, bytes.every((byte) => byte === 7)]).toEqual([1_000_000, true]);
    expect([...encodePieces({ small: true })]).toHaveLength(1);
  });

  it('are made one by one: what follows is not looked at', () => {
    const pieces = encodePieces([new Uint8Array(300 << 10), () => 1]);
    expect(pieces.next().done).toBe(false);
    expect(() => [...pieces]).toThrow(TypeError);
  });

  const cyclic: unknown[] = [];
  cyclic.push(cyclic);
  it.each<[string, unknown]>([
    ['a function', new Map([['a', () => 1]])],
    ['an instance', { a: new URLSearchParams() }],
    ['an invalid date', [new Date(NaN)]],
    ['a cycle', cyclic],
    ['a lone surrogate', new Set(['x\ud800y'])],
    ['a lone surrogate in a key', { 'x\udc00': 1 }],
    ['a lone surrogate in a long text', 'x'.repeat(300_000) + '\ud800'],
    ['a key __proto__', JSON.parse('{"a":{"__proto__":{"b":1}}}')],
    ['an object as the key of a Map', new Map([[{}, 1]])],
  ])('can not be made of %s', (_, each) => {
    expect(() => [...encodePieces(each)]).toThrow(TypeError);
  });

  it('have the limit of depth that valueCodec has', () => {
    const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);
    for (const bytes of [16, 10_000]) {
      const options = { depth: 64, pieceBytes: bytes };
      const pieces = [...encodePieces(nested(64), options)];
      const decoder = new PiecesDecoder({ depth: 64 });
      for (const piece of pieces) decoder.add(piece);
      expect(decoder.end()).toEqual(nested(64));
      expect(() => [...encodePieces(nested(65), options)]).toThrow(TypeError);
    }
    const begins = pack(new Array(66).fill(1));
    expect(() => new PiecesDecoder({ depth: 64 }).add(begins)).toThrow('nested too deeply');
  });
});

describe('damaged pieces', () => {
  it.each<[string, unknown[]]>([
    ['no list', [1]],
    ['no value', [[]]],
    ['two values', [[[1, 2]]]],
    ['a container without an end', [[1, [2]]]],
    ['an end without a container', [[[1], 0]]],
    ['an unknown container', [[99, 0]]],
    ['a key without a value', [[2, ['a'], 0]]],
    ['a key that is no text', [[2, [1, 2], 0]]],
    ['a key __proto__', [[2, ['__proto__', { polluted: 1 }], 0]]],
    ['a text among bytes', [[6, ['a'], 0]]],
    ['a number in a text', [[5, [1], 0]]],
  ])('with %s are refused', (_, pieces) => {
    expect(() => decoded(pieces.map((each) => pack(each)))).toThrow(DecodeError);
  });

  it('end in a DecodeError, or in a value', async () => {
    const change = fc.record({ at: fc.nat(), byte: fc.nat(255) });
    const cases = fc.tuple(
      plainValue,
      pieceBytes,
      fc.array(change, { minLength: 1, maxLength: 3 }),
    );
    await fc.assert(
      fc.property(cases, fc.nat(), ([each, bytes, changes], missing) => {
        const pieces = [...encodePieces(each, { pieceBytes: bytes })];
        for (const { at, byte } of changes) {
          const piece = pieces[at % pieces.length] as Uint8Array;
          piece[at % piece.length] = byte;
        }
        if (missing % 3 === 0) pieces.splice(missing % pieces.length, 1);
        try {
          decoded(pieces);
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError);
        }
      }),
      { numRuns: 500 },
    );
  });
});

it('counts the bytes of bigints towards the size of a piece', () => {
  const pieces = [...encodePieces(new Array(1000).fill(1n << 8000n))];
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(300_000);
});

it('fills a Set piece by piece, not at its end', () => {
  const [first = new Uint8Array()] = encodePieces(new Set('abcdefgh'), { pieceBytes: 128 });
  const add = vi.spyOn(Set.prototype, 'add');
  new PiecesDecoder().add(first);
  const added = add.mock.calls.flat();
  add.mockRestore();
  expect(added).toContain('a');
});

it('splits a state as earlier versions do: nodes compare checksums during an upgrade', () => {
  const state = Array.from({ length: 6000 }, (_, id) => ({ id, name: `${id}`, cents: BigInt(id) }));
  expect(checksumOf(encodePieces(state))).toBe(989042709);
});
