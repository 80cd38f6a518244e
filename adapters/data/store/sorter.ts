/**
 * Sorts any number of records in bounded memory. It sorts them in runs of a few thousand, stores
 * each run as long values in a tree, and merges the runs. On disk, that tree is in the file.
 */
import { joinBytes } from '../../codec/internal.js';
import type { Key } from './keys.js';
import { numberKey } from './keys.js';
import type { Fields, StoredRecord } from './record.js';
import { compareRecords, sizeAt, sizeOf, valueOf, writeRecord } from './record.js';
import type { Records } from './records.js';
import { sortRun } from './sort-run.js';

/** A run is sorted in one step. A merge holds one chunk of each of its runs, so 32 MiB. */
export const sortLimits = { runBytes: 512 << 10, chunkBytes: 16 << 10, mergedRuns: 2048 };

/** The numbers of its chunks that are not read yet. */
interface Run {
  next: number;
  readonly end: number;
}

interface Cursor {
  readonly run: Run;
  chunk: Uint8Array;
  /** The offset of the lowest record that is left. */
  at: number;
}

export class Sorter {
  /** The number of added records. */
  count = 0;
  /** The records of the next run, where each begins, and where the last ends. */
  private unsorted = new Uint8Array();
  private offsets: number[] = [];
  private end = 0;
  private readonly runs: Run[] = [];
  private chunkCount = 0;

  /** The keys of `scratch` with this prefix belong to the sorter until `sorted` has ended. */
  constructor(
    private readonly scratch: Records,
    private readonly prefix: Key,
  ) {}

  /** No two records may have one key. */
  add(fields: Fields): void {
    this.count += 1;
    const size = sizeOf(fields);
    if (this.end + size > this.unsorted.length) {
      this.endRun();
      this.unsorted = new Uint8Array(Math.max(size, sortLimits.runBytes));
    }
    writeRecord(this.unsorted, this.end, fields);
    this.offsets.push(this.end);
    this.end += size;
  }

  /** Yields the records in short steps, some of which are empty. Call it once, after all `add`. */
  *sorted(): Generator<StoredRecord[], void> {
    const { runs } = this;
    this.endRun();
    while (runs.length > sortLimits.mergedRuns) {
      const next = this.chunkCount;
      for (const records of this.merge(runs.splice(0, sortLimits.mergedRuns))) {
        if (records.length > 0) this.store(joinBytes(records));
        yield [];
      }
      runs.push({ next, end: this.chunkCount });
    }
    yield* this.merge(runs);
  }

  private endRun(): void {
    const { unsorted, offsets, chunkCount: next } = this;
    if (offsets.length === 0) return;
    sortRun(unsorted, offsets);
    const bytes = new Uint8Array(this.end);
    let [start, end] = [0, 0];
    for (const at of offsets) {
      const size = sizeAt(unsorted, at);
      bytes.set(unsorted.subarray(at, at + size), end);
      end += size;
      if (end - start < sortLimits.chunkBytes && end < bytes.length) continue;
      this.store(bytes.subarray(start, end));
      start = end;
    }
    this.runs.push({ next, end: this.chunkCount });
    this.offsets = [];
    this.end = 0;
  }

  private *merge(runs: readonly Run[]): Generator<StoredRecord[], void> {
    const heap: Cursor[] = [];
    for (const run of runs) {
      heap.push({ run, chunk: this.takeChunk(run), at: 0 });
      yield [];
    }
    // A sorted list is a heap.
    heap.sort(compareCursors);
    while (heap.length > 0) yield this.takeLowest(heap);
  }

  /** Ends at a chunk of records, or after a read: many runs need their next chunk at one time. */
  private takeLowest(heap: Cursor[]): StoredRecord[] {
    const records: StoredRecord[] = [];
    for (let bytes = 0, isChunkRead = false; bytes < sortLimits.chunkBytes && !isChunkRead;) {
      const lowest = heap[0] as Cursor;
      const { run, chunk, at } = lowest;
      lowest.at += sizeAt(chunk, at);
      bytes += lowest.at - at;
      records.push(chunk.subarray(at, lowest.at));
      isChunkRead = lowest.at === chunk.length;
      if (!isChunkRead) replaceTop(heap, lowest);
      else if (run.next < run.end) replaceTop(heap, { run, chunk: this.takeChunk(run), at: 0 });
      else replaceTop(heap, heap.pop() as Cursor);
    }
    return records;
  }

  private store(chunk: Uint8Array): void {
    const key = this.prefix + numberKey(this.chunkCount++);
    this.scratch.set({ key, value: chunk, revision: 0, expiry: 0 });
  }

  private takeChunk(run: Run): Uint8Array {
    const key = this.prefix + numberKey(run.next++);
    const chunk = valueOf(this.scratch.get(key) as StoredRecord).slice();
    this.scratch.delete(key);
    return chunk;
  }
}

function compareCursors(a: Cursor, b: Cursor): number {
  return compareRecords(a.chunk, a.at, b.chunk, b.at);
}

/** Does nothing to an empty heap. */
function replaceTop(heap: Cursor[], cursor: Cursor): void {
  let place = 0;
  for (let child = 1; child < heap.length; child = 2 * place + 1) {
    const hasSecond = child + 1 < heap.length;
    if (hasSecond && compareCursors(heap[child + 1] as Cursor, heap[child] as Cursor) < 0) child++;
    if (compareCursors(cursor, heap[child] as Cursor) < 0) break;
    heap[place] = heap[child] as Cursor;
    place = child;
  }
  if (heap.length > 0) heap[place] = cursor;
}
