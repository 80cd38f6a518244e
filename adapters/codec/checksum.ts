/** CRC-32, the checksum of everything that is stored. */
import { crc32Final, crc32Update } from '@foxglove/crc';

/** From 0 to 2^32 - 1. `previous` is the checksum of the bytes before these. */
export function crc32(bytes: Uint8Array, previous = 0): number {
  return crc32Final(crc32Update(~previous, bytes));
}

/** The checksum of the concatenated pieces. */
export function checksumOf(pieces: Iterable<Uint8Array>): number {
  let checksum = 0;
  for (const piece of pieces) checksum = crc32(piece, checksum);
  return checksum;
}
