/**
 * The records of the store as they were at one moment (copy-on-write). They are read in the order
 * of their slabs, because the order of the hash table would cause a cache miss for each record.
 */
import type { Slab } from './slabs.js';

/** Records are read in ranges. A range ends at one of these limits. */
const rangeLimit = { records: 256, bytes: 32 << 10 };

/** The memory that an old record takes in addition to its bytes. */
const bytesPerChange = 512;

export class FrozenMap {
  isReleased = false;
  private readonly slabs = new Map<Slab, FrozenSlab>();

  /** Releases itself when records of `remainingBytes` have changed. */
  constructor(
    slabs: readonly Slab[],
    private remainingBytes: number,
  ) {
    slabs.forEach((slab) => this.slabs.set(slab, new FrozenSlab(slab)));
  }

  /**
   * Yields a few records at a time, which are valid until the store changes. Ends early if this map
   * is released.
   */
  *read(): Generator<Uint8Array[], void> {
    for (const slab of this.slabs.values()) {
      for (let range = 0; range < slab.rangeCount && !this.isReleased; range += 1) {
        yield slab.records(range);
      }
    }
  }

  /** Like `read`, for a single reader: releases each range that it has read. */
  *drain(): Generator<Uint8Array[], void> {
    try {
      for (const slab of this.slabs.values()) {
        while (slab.firstRange < slab.rangeCount) yield slab.takeFirstRange();
      }
    } finally {
      this.release();
    }
  }

  /** Stops keeping old records. */
  release(): void {
    this.isReleased = true;
    // A paused reader still refers to its slab.
    for (const slab of this.slabs.values()) slab.release();
    this.slabs.clear();
  }

  /** Call it before a record is overwritten, moved or removed. */
  beforeChange(slab: Slab, number: number, copyRecord: () => Uint8Array): void {
    this.remainingBytes -= bytesPerChange + slab.slotBytes;
    if (this.remainingBytes < 0) this.release();
    this.slabs.get(slab)?.keep(number, copyRecord);
  }
}

class FrozenSlab {
  /** The ranges before this one are released. */
  firstRange = 0;
  readonly rangeCount: number;
  private readonly count: number;
  private readonly recordsPerRange: number;
  /** By range, and then by number. One large Map would block the event loop when it grows. */
  private readonly oldRecords = new Map<number, Map<number, Uint8Array>>();

  constructor(private readonly slab: Slab) {
    const { records, bytes } = rangeLimit;
    this.count = slab.count;
    this.recordsPerRange = Math.min(records, Math.ceil(bytes / slab.slotBytes));
    this.rangeCount = Math.ceil(this.count / this.recordsPerRange);
  }

  records(range: number): Uint8Array[] {
    const old = this.oldRecords.get(range);
    const start = range * this.recordsPerRange;
    const end = Math.min(start + this.recordsPerRange, this.count);
    const records: Uint8Array[] = [];
    for (let number = start; number < end; number += 1) {
      records.push(old?.get(number) ?? this.slab.record(number));
    }
    return records;
  }

  takeFirstRange(): Uint8Array[] {
    const records = this.records(this.firstRange);
    this.oldRecords.delete(this.firstRange);
    this.firstRange += 1;
    return records;
  }

  /** Copies a record at its first change, unless it is new or released. */
  keep(number: number, copyRecord: () => Uint8Array): void {
    const range = Math.floor(number / this.recordsPerRange);
    if (number >= this.count || range < this.firstRange) return;
    const old = this.oldRecords.get(range) ?? new Map<number, Uint8Array>();
    this.oldRecords.set(range, old);
    if (!old.has(number)) old.set(number, copyRecord());
  }

  release(): void {
    this.firstRange = this.rangeCount;
    this.oldRecords.clear();
  }
}
