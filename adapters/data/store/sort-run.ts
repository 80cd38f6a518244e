/** Sorts records in one buffer. `Array.sort` would compare their common start each time. */
import { keyByteAt } from './record.js';

/**
 * Puts the offsets of records into the order of their keys, by a quicksort on one byte at a time
 * (Bentley and Sedgewick). It reads no byte more than 257 times, whatever the keys are.
 */
export function sortRun(bytes: Uint8Array, offsets: number[]): void {
  // The keys of a part have `depth` bytes in common.
  const parts = [{ start: 0, end: offsets.length, depth: 0 }];
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    const { start, end, depth } = part;
    const pivot = keyByteAt(bytes, offsets[(start + end) >> 1] as number, depth);
    let low = start;
    let high = end;
    for (let at = start; at < high;) {
      const byte = keyByteAt(bytes, offsets[at] as number, depth);
      if (byte < pivot) swap(offsets, at++, low++);
      else if (byte > pivot) swap(offsets, at, --high);
      else at += 1;
    }
    if (low - start > 1) parts.push({ start, end: low, depth });
    if (end - high > 1) parts.push({ start: high, end, depth });
    if (high - low > 1 && pivot >= 0) parts.push({ start: low, end: high, depth: depth + 1 });
  }
}

function swap(list: number[], a: number, b: number): void {
  const first = list[a] as number;
  list[a] = list[b] as number;
  list[b] = first;
}
