/**
 * A list with one element per log index, stored in chunks. Both ends can be removed without copying
 * the rest.
 */
import type { LogIndex } from './position.js';

const chunkSize = 1024;

/** An array, or a typed array for numbers, which the garbage collector need not scan. */
interface Chunk<T> {
  [slot: number]: T;
  fill(empty: T, start: number, end?: number): unknown;
  slice(start: number, end: number): unknown;
}

export class Column<T> {
  private readonly chunks: Chunk<T>[] = [];
  /** The number of the first chunk; -1 while there is none. */
  private first = -1;
  /** The chunk of the last element, or null if it must be looked up. */
  private newest: Chunk<T> | null = null;

  /** `fresh` creates a chunk whose elements are `empty`. */
  constructor(
    private readonly fresh: (slots: number) => Chunk<T>,
    private readonly empty: T,
  ) {}

  get(index: LogIndex): T | undefined {
    return this.chunkOf(index)?.[index % chunkSize];
  }

  /** Replaces an element that exists. */
  set(index: LogIndex, value: T): void {
    (this.chunkOf(index) as Chunk<T>)[index % chunkSize] = value;
  }

  private chunkOf(index: LogIndex): Chunk<T> | undefined {
    return this.chunks[Math.floor(index / chunkSize) - this.first];
  }

  /** Sets the element after the last one. */
  push(index: LogIndex, value: T): void {
    const slot = index % chunkSize;
    if (slot === 0 || this.newest === null) this.newest = this.chunkFor(index);
    this.newest[slot] = value;
  }

  /** The chunk of an index. Creates it if it is missing. */
  private chunkFor(index: LogIndex): Chunk<T> {
    const number = Math.floor(index / chunkSize);
    if (this.chunks.length === 0) this.first = number;
    return (this.chunks[number - this.first] ??= this.fresh(chunkSize));
  }

  /** Removes all elements after `index`. */
  cutAfter(index: LogIndex): void {
    this.newest = null;
    if (this.chunks.length === 0) return;
    const keep = Math.max(0, Math.floor(index / chunkSize) - this.first + 1);
    this.chunks.length = Math.min(this.chunks.length, keep);
    const chunk = this.chunks[keep - 1];
    chunk?.fill(this.empty, (index % chunkSize) + 1);
  }

  /** Removes all elements up to `index`, so that they can be garbage collected. */
  dropUpTo(index: LogIndex): void {
    const count = Math.floor((index + 1) / chunkSize) - this.first;
    if (count < 0) return;
    if (count > 0) this.newest = null;
    this.chunks.splice(0, count);
    this.first += count;
    this.chunks[0]?.fill(this.empty, 0, (index + 1) % chunkSize);
  }

  /** A copy of the elements from `start` to `end`, both included. */
  slice(start: LogIndex, end: LogIndex): (T | undefined)[] {
    const slot = start % chunkSize;
    const chunk = this.chunkOf(start);
    if (chunk !== undefined && slot + end - start < chunkSize) {
      return chunk.slice(slot, slot + end - start + 1) as T[];
    }
    const slots: (T | undefined)[] = [];
    for (let index = start; index <= end; index += 1) slots.push(this.get(index));
    return slots;
  }
}
