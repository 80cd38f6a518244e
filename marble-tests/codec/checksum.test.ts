/** The checksum is that of zlib, which stored data has. */
import { expect, it } from 'vitest';
import { crc32 } from '../../adapters/codec/checksum.js';

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

it.each([
  ['', 0],
  ['a', 0xe8b7be43],
  ['123456789', 0xcbf43926],
  ['The quick brown fox jumps over the lazy dog', 0x414fa339],
])('of %j is that of zlib', (value, expected) => {
  expect(crc32(text(value))).toBe(expected);
});

it('continues the checksum of the bytes before', () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, at) => (at * 31 + (at >>> 3)) & 255);
  for (const at of [0, 1, 2, 499, 999, 1000]) {
    const before = crc32(bytes.subarray(0, at));
    expect(crc32(bytes.subarray(at), before)).toBe(0x64746008);
  }
});
