/** CRC-32, the checksum of everything that is stored. Uses zlib if the runtime has it. */

type Crc32 = (bytes: Uint8Array, previous?: number) => number;

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit += 1) {
    remainder = remainder & 1 ? (remainder >>> 1) ^ 0xedb88320 : remainder >>> 1;
  }
  return remainder;
});

/** For browsers. */
export const portableCrc32: Crc32 = (bytes, previous = 0) => {
  let checksum = ~previous;
  for (const byte of bytes) checksum = (checksum >>> 8) ^ (table[(checksum ^ byte) & 0xff] ?? 0);
  return ~checksum >>> 0;
};

/** Not imported: a bundler for browsers would fail to resolve the module. */
const zlib = globalThis.process?.getBuiltinModule?.('node:zlib');

/** From 0 to 2^32 - 1. `previous` is the checksum of the bytes before these. */
export const crc32: Crc32 = zlib?.crc32 ?? portableCrc32;

/** The checksum of the concatenated pieces. */
export function checksumOf(pieces: Iterable<Uint8Array>): number {
  let checksum = 0;
  for (const piece of pieces) checksum = crc32(piece, checksum);
  return checksum;
}
