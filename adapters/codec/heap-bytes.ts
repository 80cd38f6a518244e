/** The weights of values in the heap, and their sum for a value that is still encoded. */
import type { Limits } from './message-pack.js';
import { Structure } from './message-pack.js';

/** In bytes, as measured on Node with 64 bits. A container's weight does not include its items. */
export const weights = {
  /** Each value has one, in addition to its own weight. */
  reference: 8,
  /** A bigint, or a number that is not a 32-bit integer. */
  number: 16,
  /** Without its characters. */
  text: 20,
  slice: 32,
  array: 48,
  record: 56,
  date: 112,
  /** Without its contents, which are off the heap. */
  byteArray: 256,
  /** A key of a record, unless another record begins with the same keys. */
  newKey: 224,
  /** A record with the key "1000" has room for all lower indices. */
  index: 12,
};

/** A record with a higher index has no room for the missing ones. */
export const maxSparseIndex = 5000;

/** Covers a reference with a number, a short bigint or an empty text. */
const valueBytes = 2 * weights.reference + weights.number;

/**
 * Returns the worst case, which can be 2,000 times the length: each key counts as new.
 * Throws a DecodeError.
 */
export function heapBytesOf(bytes: Uint8Array, limits: Limits): number {
  const estimate = new Estimate(bytes, limits);
  estimate.scan();
  return estimate.heapBytes;
}

class Estimate extends Structure {
  heapBytes = 0;

  protected override value(depth: number): void {
    const start = this.at;
    super.value(depth);
    const type = this.bytes[start] as number;
    this.heapBytes += valueBytes + ownBytes(type, this.at - start);
  }

  protected override map(entries: number, depth: number): void {
    this.enter(2 * entries, depth);
    let highestIndex = 0;
    for (let left = entries; left > 0; left -= 1) {
      const start = this.at;
      this.value(depth - 1);
      highestIndex = Math.max(highestIndex, this.keyAsArrayIndex(start));
      this.value(depth - 1);
    }
    this.heapBytes += entries * weights.newKey + highestIndex * weights.index;
  }

  /** The key from `start` to the current position as an index of a sparse array, or 0. */
  private keyAsArrayIndex(start: number): number {
    const type = this.bytes[start] as number;
    // `pack` writes only texts as keys, but msgpackr converts numbers and lists as well.
    if (!isText(type)) return maxSparseIndex;
    const headerBytes = type < 0xc0 ? 1 : 1 + (1 << (type - 0xd9));
    let index = 0;
    for (let at = start + headerBytes; at < this.at; at += 1) {
      const byte = this.bytes[at] as number;
      if (byte < 0x30 || byte > 0x39) return 0;
      index = 10 * index + byte - 0x30;
    }
    return index <= maxSparseIndex ? index : 0;
  }
}

function isBytes(type: number): boolean {
  return type >= 0xc4 && type < 0xc7;
}

function isText(type: number): boolean {
  return (type >= 0xa0 && type < 0xc0) || (type >= 0xd9 && type < 0xdc);
}

/** The heap of a value without its items, by its first byte and its encoded length. */
function ownBytes(type: number, length: number): number {
  // One character beyond Latin-1 makes all characters take two bytes.
  if (isText(type)) return 2 * length;
  if ((type >= 0x80 && type < 0xa0) || (type >= 0xdc && type < 0xe0)) return weights.record;
  if (isBytes(type)) return weights.byteArray;
  // 0xd4 encodes `undefined`, which needs no heap.
  const isExtension = (type >= 0xc7 && type < 0xca) || (type >= 0xd5 && type < 0xd9);
  return isExtension ? weights.date + length : 0;
}
