/** A log entry is a batch of commands, member addresses, and versions of the reducer. */
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { DecodeError } from '../../../adapters/codec/values.js';
import type { LogItem } from '../../../adapters/node/replica/requests/command-log.js';
import {
  mayHaveAddresses,
  packBatch,
  sizeOfItem,
  unpackBatch,
} from '../../../adapters/node/replica/requests/command-log.js';

const runs = { numRuns: 200 };
const packr = new Packr({ useRecords: false });

const items: fc.Arbitrary<LogItem> = fc.oneof(
  fc.record({
    requestId: fc.constantFrom(null, 'a', 'ключ', new Uint8Array(24)),
    command: fc.uint8Array({ maxLength: 9 }),
  }),
  fc.record({
    id: fc.constantFrom('n1', '__proto__', 'ключ'),
    address: fc.constantFrom('127.0.0.1:7101', '[::1]:7102', null),
  }),
  fc.record({ version: fc.constantFrom(1, 300, Number.MAX_SAFE_INTEGER) }),
);

/** Buffers and plain arrays of bytes differ in a deep comparison. */
const plain = (list: readonly LogItem[]): unknown =>
  list.map((each) => {
    if (!('command' in each)) return each;
    const { requestId, command } = each;
    const id = requestId instanceof Uint8Array ? [...requestId] : requestId;
    return { requestId: id, command: [...command] };
  });

describe('a batch', () => {
  it('unpacks to the packed items', async () => {
    await fc.assert(
      fc.property(fc.array(items, { maxLength: 20 }), (list) => {
        const batch = packBatch(list);
        expect(plain(unpackBatch(batch))).toEqual(plain(list));
        expect(mayHaveAddresses(batch)).toBe(list.some((each) => !('command' in each)));
        expect(batch.length).toBeLessThanOrEqual(
          list.reduce((sum, each) => sum + sizeOfItem(each), 6),
        );
      }),
      runs,
    );
  });

  it.each([0, 7, 8, 40_000])('of %i commands reports whether it has addresses', (count) => {
    const command = { requestId: null, command: new Uint8Array([1]) };
    const list: LogItem[] = Array.from({ length: count }, () => command);
    expect(mayHaveAddresses(packBatch(list))).toBe(false);
    expect(mayHaveAddresses(packBatch([...list, { id: 'n1', address: null }]))).toBe(true);
  });

  it('that is invalid throws a DecodeError', () => {
    const command = new Uint8Array([1]);
    const invalid = [
      new Uint8Array(0),
      packr.pack([]),
      packr.pack([9]),
      packr.pack({ 0: 1 }),
      packr.pack([1, command, null, null]),
      packr.pack([1, null, 'text']),
      packr.pack([1, '', command]),
      packr.pack([1, new Uint8Array(23), command]),
      packr.pack([1, new Uint8Array(24).fill(255), command]),
      packr.pack([1, 'x'.repeat(129), command]),
      packr.pack([3, 'n1', 'nowhere']),
      packr.pack([3, '', '127.0.0.1:7101']),
      packr.pack([3, 7, null]),
      packr.pack([3, null, 0]),
      packr.pack([3, 'a', 2]),
    ];
    for (const batch of invalid) expect(() => unpackBatch(batch)).toThrow(DecodeError);
    expect(() => unpackBatch(packr.pack([6]))).toThrow('start the node with the version');
    expect(unpackBatch(packr.pack([1]))).toEqual([]);
    expect(unpackBatch(undefined)).toEqual([]);
  });

  it('of random bytes is unpacked or throws a DecodeError', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        try {
          unpackBatch(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError);
        }
      }),
      runs,
    );
  });
});
