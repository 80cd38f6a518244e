/**
 * Neighbouring records in one buffer. Records are appended from its start. Their offsets, of two
 * bytes each, grow from its end in the order of the keys.
 */
import type { Key } from '../keys.js';
import type { Fields, StoredRecord } from '../record.js';
import { placeIn, search, sizeAt, sizeOf, writeRecord } from '../record.js';

export const slotBytes = 2;

/** A page with one record may be larger. */
export function fitsInPage(count: number, bytes: number): boolean {
  return count <= 1 || (count <= 128 && bytes <= 32 << 10);
}

export function totalBytes(records: readonly StoredRecord[]): number {
  return records.reduce((sum, { length }) => sum + length, 0);
}

export class Page {
  count = 0;
  /** Without records that were replaced or removed. */
  usedBytes: number;
  private readonly bytes: Uint8Array;
  private end = 0;

  /** `start`: the lowest key that belongs here. `expectedBytes`: it has at least this size. */
  constructor(
    readonly start: Key,
    records: readonly StoredRecord[],
    expectedBytes = 0,
  ) {
    const used = (this.usedBytes = totalBytes(records));
    const spare = records.length < 4 && used > 1024 ? 0 : 128 + (used >> 2);
    this.bytes = new Uint8Array(Math.max(expectedBytes, used + spare + slotBytes * records.length));
    for (const record of records) {
      this.bytes.set(record, this.end);
      this.point(this.count++, record.length);
    }
  }

  get isSparse(): boolean {
    return this.bytes.length > 1.6 * this.usedBytes + 512;
  }

  /** The number of records before this key. */
  placeOf(key: Key): number {
    return placeIn(this.find(key));
  }

  /** See `search`. */
  find(key: Key): number {
    return search(this, this.bytes, key);
  }

  /** Valid until the next change. */
  record(place: number): StoredRecord {
    const at = this.startOf(place);
    return this.bytes.subarray(at, at + sizeAt(this.bytes, at));
  }

  records(): StoredRecord[] {
    const records: StoredRecord[] = [];
    for (let place = 0; place < this.count; place += 1) records.push(this.record(place));
    return records;
  }

  /** The new record must have the size of the old one. */
  overwrite(place: number, fields: Fields): void {
    writeRecord(this.bytes, this.startOf(place), fields);
  }

  /** False: there is no room. */
  insert(place: number, fields: Fields): boolean {
    const size = sizeOf(fields);
    const newSlot = this.slotOf(this.count);
    if (this.end + size > newSlot) return false;
    this.bytes.copyWithin(newSlot, newSlot + slotBytes, this.slotOf(place - 1));
    writeRecord(this.bytes, this.end, fields);
    this.point(place, size);
    this.count += 1;
    this.usedBytes += size;
    return true;
  }

  remove(place: number): void {
    this.usedBytes -= sizeAt(this.bytes, this.startOf(place));
    const lastSlot = this.slotOf((this.count -= 1));
    this.bytes.copyWithin(lastSlot + slotBytes, lastSlot, this.slotOf(place));
  }

  /** Points a slot at the record that was just appended. */
  private point(place: number, size: number): void {
    const slot = this.slotOf(place);
    this.bytes[slot] = this.end >> 8;
    this.bytes[slot + 1] = this.end;
    this.end += size;
  }

  private slotOf(place: number): number {
    return this.bytes.length - slotBytes * (place + 1);
  }

  startOf(place: number): number {
    const slot = this.slotOf(place);
    return ((this.bytes[slot] as number) << 8) | (this.bytes[slot + 1] as number);
  }
}
