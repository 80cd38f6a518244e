/**
 * Bytes that cost more to decode than to receive are refused before msgpackr decodes them (H10).
 */
import { Packr, Unpackr } from 'msgpackr';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { decodeRequests, encodeBatch } from '../../adapters/node/rpc/protocol.js';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { DecodeError, unpack } from '../../adapters/codec/message-pack.js';

const million = 1_000_000;
const millionBytes = [0x00, 0x0f, 0x42, 0x40];

function filled(head: readonly number[], byte: number, length = million): Uint8Array {
  const bytes = new Uint8Array(head.length + length).fill(byte);
  bytes.set(head);
  return bytes;
}

const decode = (frame: Uint8Array) => decodeRequests(nodeProtocol(), frame);
const decoder = () => vi.spyOn(Unpackr.prototype, 'unpack');
afterEach(() => vi.restoreAllMocks());

describe('a frame of a client', () => {
  const tooMany = '1000000 values, and the limit is 1024';
  const tooDeep = 'the value is nested too deeply';
  const tooShort = 'the bytes end within a value';
  it.each<[string, Uint8Array, string]>([
    [
      'an integer of a million bytes',
      filled([0x91, 0xc9, ...millionBytes, 0x42], 0x5a),
      'an integer of 1000000 bytes, and the limit is 1024',
    ],
    [
      'a million bytes, and one behind the value',
      filled([0x91, 0xc6, ...millionBytes], 0x5a, million + 1),
      '1 bytes follow the value',
    ],
    ['a million maps', filled([0xdd, ...millionBytes], 0x80), tooMany],
    ['a million lists', filled([0xdd, ...millionBytes], 0x90), tooMany],
    ['a million texts', filled([0xdd, ...millionBytes], 0xa0), tooMany],
    ['a million lists in each other', filled([], 0x91), tooDeep],
    ['a map', Uint8Array.of(0x91, 0x80), tooDeep],
    ['fewer bytes than it says', Uint8Array.of(0x91, 0xc6, ...millionBytes), tooShort],
    ['fewer values than it says', Uint8Array.of(0x92, 1), tooShort],
  ])('with %s is refused before it is decoded', (_, frame, text) => {
    const unpacked = decoder();
    expect(() => decode(frame)).toThrow(new DecodeError(text));
    expect(unpacked).not.toHaveBeenCalled();
  });

  it('is refused for one request of a batch, too', () => {
    const frame = encodeBatch([filled([0xdd, ...millionBytes], 0x80), Uint8Array.of(0x90)]);
    const unpacked = decoder();
    expect(() => decode(frame)).toThrow(new DecodeError(`request 1 of 2: ${tooMany}`));
    expect(unpacked).toHaveBeenCalledOnce();
  });
});

describe('a value', () => {
  /** Two to the power of 30 lists, in less than a kilobyte. */
  const shared = (): Uint8Array => {
    let value: unknown = ['laugh'];
    for (let level = 0; level < 30; level += 1) value = [value, value];
    return new Packr({ useRecords: false, structuredClone: true }).pack(value);
  };
  const date = (length: number, ...bytes: number[]) => Uint8Array.of(0xc7, length, 0xff, ...bytes);
  const unknown = 'the value has an unknown type';
  const invalid = 'an invalid date';
  it.each<[string, Uint8Array, string]>([
    ['references to its own parts', shared(), unknown],
    ['a record', Uint8Array.of(0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 1), unknown],
    ['a type that MessagePack does not have', Uint8Array.of(0xc1), unknown],
    ['a date of one byte', date(1, 0xff), unknown],
    ['a date that is too late', date(12, 0, 0, 0, 0, 0, 0, 7, 0xdc, 0, 0, 0, 0), invalid],
    ['a date that is too early', date(12, 0, 0, 0, 0, 0xff, 0xff, 0xf8, 0, 0, 0, 0, 0), invalid],
    ['a date of too many nanoseconds', date(12, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0), invalid],
  ])('with %s is refused before it is decoded', (_, bytes, text) => {
    const unpacked = decoder();
    expect(() => unpack(bytes, { depth: 64 })).toThrow(new DecodeError(text));
    expect(unpacked).not.toHaveBeenCalled();
  });
});
