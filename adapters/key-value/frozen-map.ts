/**
 * The records of the store as they were at one moment (copy-on-write). They are read in the order
 * of their slabs, because the order of the hash table would cause a cache miss for each record.
 */
import type { Slab } from './slabs.js';

/** Records are read in ranges. A range ends at the first of these limits that it reaches. */
const rangeLimit = { records: 256, bytes: 32 << 10 };

/** The memory that an old record takes in addition to its bytes. */
const recordOverheadBytes = 512;

export type ChangeKind = 'overwrite' | 'remove' | 'move';

export class FrozenMap {
  isReleased = false;
  private readonly slabs = new Map<Slab, FrozenSlab>();

  /** Releases itself after `remainingBytes` of records were overwritten, removed or moved. */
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
        while (slab.nextRange < slab.rangeCount) yield slab.takeNextRange();
      }
    } finally {
      this.release();
    }
  }

  /** Stops keeping old records. */
  release(): void {
    this.isReleased = true;
    // Release each slab too: a suspended generator may still hold one.
    for (const slab of this.slabs.values()) slab.release();
    this.slabs.clear();
  }

  /**
   * Call it before a record is overwritten, removed or moved. A move counts towards the limit only
   * if it needs a copy: it belongs to a removal, which is already counted.
   */
  beforeChange(slab: Slab, number: number, change: ChangeKind, copyRecord: () => Uint8Array): void {
    const isCopied = this.slabs.get(slab)?.saveOldRecord(number, copyRecord) === true;
    if (change !== 'move' || isCopied) this.remainingBytes -= recordOverheadBytes + slab.slotBytes;
    if (this.remainingBytes < 0) this.release();
  }
}

class FrozenSlab {
  /** The ranges before this one are released. */
  nextRange = 0;
  readonly rangeCount: number;
  private readonly frozenCount: number;
  private readonly recordsPerRange: number;
  /** By range and record number. A single Map would block the event loop when it grows. */
  private readonly oldRecords = new Map<number, Map<number, Uint8Array>>();

  constructor(private readonly slab: Slab) {
    const { records, bytes } = rangeLimit;
    this.frozenCount = slab.count;
    this.recordsPerRange = Math.min(records, Math.ceil(bytes / slab.slotBytes));
    this.rangeCount = Math.ceil(this.frozenCount / this.recordsPerRange);
  }

  records(range: number): Uint8Array[] {
    const old = this.oldRecords.get(range);
    const start = range * this.recordsPerRange;
    const end = Math.min(start + this.recordsPerRange, this.frozenCount);
    const records: Uint8Array[] = [];
    for (let number = start; number < end; number += 1) {
      records.push(old?.get(number) ?? this.slab.record(number));
    }
    return records;
  }

  takeNextRange(): Uint8Array[] {
    const records = this.records(this.nextRange);
    this.oldRecords.delete(this.nextRange);
    this.nextRange += 1;
    return records;
  }

  /** Returns false if no reader needs this slot, or if its old record is already saved. */
  saveOldRecord(number: number, copyRecord: () => Uint8Array): boolean {
    const range = Math.floor(number / this.recordsPerRange);
    if (number >= this.frozenCount || range < this.nextRange) return false;
    const old = this.oldRecords.get(range) ?? new Map<number, Uint8Array>();
    if (old.has(number)) return false;
    this.oldRecords.set(range, old.set(number, copyRecord()));
    return true;
  }

  release(): void {
    this.nextRange = this.rangeCount;
    this.oldRecords.clear();
  }
}
