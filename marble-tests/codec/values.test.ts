/** Values that come back from their bytes as they were, and malformed bytes (failures H). */
import * as fc from 'fast-check';
import { pack, Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import {
  byteCodec,
  DecodeError,
  sizeOfValue,
  validateValue,
  valueCodec,
} from '../../adapters/codec/values.js';
import { plainValue } from './arbitraries.js';

const runs = { numRuns: 300 };
const values = valueCodec<unknown>();

/** The decoded value, or the DecodeError. */
function outcome(decode: () => unknown): unknown {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return error;
  }
}

describe('byteCodec', () => {
  it('copies the bytes that it decodes (H19)', () => {
    const bytes = Uint8Array.of(0, 1, 255);
    expect(byteCodec.encode(bytes)).toEqual(bytes);
    const decoded = byteCodec.decode(bytes);
    bytes.fill(7);
    expect(decoded).toEqual(Uint8Array.of(0, 1, 255));
  });
});

describe('valueCodec', () => {
  it('decodes plain values to what was encoded', async () => {
    await fc.assert(
      fc.property(plainValue, (value) => {
        expect(values.decode(values.encode(value))).toStrictEqual(value);
      }),
      runs,
    );
  });

  it('returns values that do not alias the bytes', () => {
    const bytes = values.encode({ a: Uint8Array.of(1, 2, 3), text: 'a'.repeat(100) });
    const decoded = values.decode(bytes);
    bytes.fill(0);
    expect(decoded).toStrictEqual({ a: Uint8Array.of(1, 2, 3), text: 'a'.repeat(100) });
    expect(Object.keys(bytes)).toHaveLength(bytes.length);
  });

  it('does not change a decoded value when it decodes others, of any length', () => {
    const all = Array.from({ length: 2000 }, (_, at) => [
      Uint8Array.of(at),
      ''.padEnd(at, `${at}`),
    ]);
    expect(all.map((value) => values.decode(values.encode(value)))).toEqual(all);
  });

  it('returns bytes in a buffer of their own', () => {
    const [a, b] = [values.encode('a'), values.encode('b')];
    expect(a.buffer).not.toBe(b.buffer);
    expect(a.byteLength).toBe(a.buffer.byteLength);
  });

  class Point {
    x = 1;
  }
  const cyclic: unknown[] = [];
  cyclic.push(cyclic);
  it.each<[string, unknown]>([
    ['a function', { a: () => 1 }],
    ['a symbol', [Symbol('a')]],
    ['an instance', new Point()],
    ['a Map', new Map()],
    ['a Set', [new Set()]],
    ['another typed array', new Float64Array(1)],
    ['an invalid date', new Date(NaN)],
    ['a cycle', cyclic],
    ['a lone surrogate (H19)', { a: 'x\ud800y' }],
    ['a lone surrogate in a key', { 'x\udc00': 1 }],
    ['a key __proto__ (H4)', JSON.parse('{"a":{"__proto__":{"b":1}}}')],
  ])('refuses to encode %s, which would not come back', (_, value) => {
    expect(() => values.encode(value)).toThrow(TypeError);
  });

  it('never lets a key __proto__ through to a prototype (H4)', () => {
    const bytes = values.encode({ __prot0__: { polluted: 1 } });
    bytes[bytes.indexOf(0x30)] = 0x6f; // The 0 of the key becomes an o.
    const decoded = outcome(() => values.decode(bytes)) as { polluted?: unknown };
    expect(decoded.polluted).toBeUndefined();
    expect(Object.getPrototypeOf(decoded)).toBe(Object.prototype);
    expect(({} as { polluted?: unknown }).polluted).toBeUndefined();
  });

  it('limits the depth of a value, encoding and decoding (H12)', () => {
    const nested = (depth: number) => {
      let value: unknown = 1;
      for (let level = 0; level < depth; level += 1) value = [value];
      return value;
    };
    expect(values.decode(values.encode(nested(64)))).toEqual(nested(64));
    expect(() => values.encode(nested(65))).toThrow(TypeError);
    expect(() => values.decode(pack(nested(65)))).toThrow(DecodeError);
    const hostile = new Uint8Array(200_001).fill(0x91);
    expect(() => values.decode(hostile)).toThrow(DecodeError);
    expect(() => valueCodec({ depth: 2 }).encode(nested(3))).toThrow(TypeError);
  });

  it('encodes objects of any number of keys', () => {
    const keys = Array.from({ length: 70_000 }, (_, at) => [`key ${at}`, at] as const);
    const value = Object.fromEntries(keys);
    expect(valueCodec().decode(valueCodec().encode(value))).toEqual(value);
  });

  it('encodes keys of any name, and does not call toJSON', () => {
    const value = { constructor: 1, toJSON: 2, hasOwnProperty: 3, then: 4 };
    expect(valueCodec().decode(valueCodec().encode(value))).toEqual(value);
  });

  it('limits the size of a value', () => {
    const small = valueCodec<string>({ bytes: 10 });
    expect(small.decode(small.encode('123456789'))).toBe('123456789');
    expect(() => small.encode('1234567890')).toThrow(TypeError);
    expect(() => small.decode(values.encode('1234567890'))).toThrow(DecodeError);
  });

  it('refuses truncated bytes, trailing bytes and other types', () => {
    const bytes = values.encode({ a: [1, 'two', Uint8Array.of(3)] });
    for (let length = 0; length < bytes.length; length += 1) {
      expect(() => values.decode(bytes.subarray(0, length))).toThrow(DecodeError);
    }
    expect(() => values.decode(Uint8Array.of(...bytes, 0))).toThrow(DecodeError);
    const others = new Packr({ useRecords: false, moreTypes: true });
    for (const other of [new Set([1]), /a/, new Error('a'), new Float64Array(1)]) {
      expect(() => values.decode(others.pack([other]))).toThrow(DecodeError);
    }
  });

  it('refuses shared references, which could expand without limit (H10)', () => {
    let value: unknown = ['laugh'];
    for (let level = 0; level < 30; level += 1) value = [value, value];
    const bytes = new Packr({ useRecords: false, structuredClone: true }).pack(value);
    expect(bytes.length).toBeLessThan(1000);
    expect(() => values.decode(bytes)).toThrow(DecodeError);
  });

  it('throws only a DecodeError, whatever the bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        outcome(() => values.decode(bytes));
      }),
      { numRuns: 3000 },
    );
    expect(outcome(() => values.decode(new Uint8Array(0)))).toBeInstanceOf(DecodeError);
  });
});

const anything = fc.anything({
  withBigInt: true,
  withDate: true,
  withNullPrototype: true,
  stringUnit: 'binary',
  maxDepth: 4,
});

describe('the size of a value', () => {
  it('is an upper bound of the encoded size', async () => {
    await fc.assert(
      fc.property(anything, (value) => {
        const list = [value];
        fc.pre(validateValue(list, 64) === null);
        expect(sizeOfValue(list)).toBeGreaterThanOrEqual(values.encode(list).length);
      }),
    );
  });

  it.each([
    ['text', 'abc', 3],
    ['text of two, three and four bytes', 'é€𝄞', 9],
    ['bytes', new Uint8Array(7), 7],
  ])('of %s is exact', (_, value, bytes) => {
    expect(sizeOfValue(value)).toBe(bytes);
  });

  it('is counted up to the limit, so a circular value is no problem', () => {
    const loop: unknown[] = ['x'];
    loop.push(loop, loop);
    expect(sizeOfValue(loop, 1000)).toBeGreaterThan(1000);
    expect(sizeOfValue(loop, 1000)).toBeLessThan(1100);
  });
});

it('encodes a value whose getter encodes another value', () => {
  const command = {
    before: 'a text that must stay as it is',
    get inner() {
      return values.encode({ count: 1 });
    },
    after: 2,
  };
  expect(values.decode(values.encode(command))).toEqual({ ...command });
});
