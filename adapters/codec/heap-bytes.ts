/**
 * Estimates the heap size of a value from its encoding. The value can be 2,000 times larger. The
 * weights are the worst known cases of V8 on 64 bits: uniform records need much less.
 */
import type { Limits } from './message-pack.js';
import { Structure } from './message-pack.js';

const weights = {
  /** A reference, and a boxed number or the header of a text. */
  value: 32,
  container: 64,
  /** A new key needs a hidden class, and another one when its object is frozen. */
  key: 224,
  bytesOrDate: 320,
  /** An object with the key "1000" has an array with room for 1,500 references. */
  arrayIndex: 12,
};

/** For a higher index, V8 uses a hash table instead of a sparse array. */
const maxSparseIndex = 5000;

/** Throws a DecodeError. The contents of long byte strings are off the heap and not counted. */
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
    this.heapBytes += weights.value + ownBytes(type, this.at - start);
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
    this.heapBytes += entries * weights.key + highestIndex * weights.arrayIndex;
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
  if ((type >= 0x80 && type < 0xa0) || (type >= 0xdc && type < 0xe0)) return weights.container;
  if (isBytes(type)) return weights.bytesOrDate;
  // 0xd4 encodes `undefined`, which needs no heap.
  const isExtension = (type >= 0xc7 && type < 0xca) || (type >= 0xd5 && type < 0xd9);
  return isExtension ? weights.bytesOrDate + length : 0;
}
