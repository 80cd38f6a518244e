/**
 * A slab allocator for the records of the store. With an object for each key, garbage collections
 * would take longer with each key.
 *
 * A record is `length of the key: 4 bytes, length of the value: 4, key, value`, here and in
 * snapshots.
 */
import { readLength, writeLength } from './commands.js';

export const recordHeadBytes = 8;

/** A longer record has a page of its own. */
const pageBytes = 256 << 10;

/** Returns a class from 1 to 511. Its slots waste less than 8 bytes, or 1/16 of the record. */
export function sizeClassOf(recordBytes: number): number {
  const shift = Math.max(3, 27 - Math.clz32(recordBytes - 1));
  return 16 * (shift - 3) + ((recordBytes - 1) >>> shift) + 1;
}

/** The records of one size class, numbered from 0 without gaps. */
export class Slab {
  count = 0;
  readonly slotBytes: number;
  private readonly pages: Uint8Array[] = [];
  private readonly slotsPerPage: number;

  constructor(sizeClass: number) {
    const doublings = Math.max(0, (sizeClass >>> 4) - 1);
    this.slotBytes = (sizeClass - 16 * doublings) * 2 ** (doublings + 3);
    this.slotsPerPage = Math.ceil(pageBytes / this.slotBytes);
  }

  /** Returns the number of the new record. */
  push(key: Uint8Array, value: Uint8Array): number {
    const { count, pages, slotsPerPage } = this;
    if (count === pages.length * slotsPerPage)
      pages.push(new Uint8Array(slotsPerPage * this.slotBytes));
    this.count += 1;
    this.write(count, key, value);
    return count;
  }

  write(number: number, key: Uint8Array, value: Uint8Array): void {
    const page = this.pageOf(number);
    const at = this.offsetOf(number);
    writeLength(page, at, key.length);
    writeLength(page, at + 4, value.length);
    page.set(key, at + recordHeadBytes);
    page.set(value, at + recordHeadBytes + key.length);
  }

  /** Moves the last record into the freed slot. */
  remove(number: number): void {
    this.count -= 1;
    this.pageOf(number).set(this.record(this.count), this.offsetOf(number));
    // Keep one empty page, unless it is large: a key may be written and deleted in turns.
    const spare = this.slotsPerPage > 16 ? 1 : 0;
    if (this.pages.length > Math.ceil(this.count / this.slotsPerPage) + spare) this.pages.pop();
  }

  /** Valid until the next change. */
  record(number: number): Uint8Array {
    return recordAt(this.pageOf(number), this.offsetOf(number));
  }

  valueBytes(number: number): number {
    return readLength(this.pageOf(number), this.offsetOf(number) + 4);
  }

  hasKey(number: number, key: Uint8Array): boolean {
    const page = this.pageOf(number);
    const at = this.offsetOf(number);
    if (readLength(page, at) !== key.length) return false;
    for (let each = 0; each < key.length; each += 1) {
      if (page[at + recordHeadBytes + each] !== key[each]) return false;
    }
    return true;
  }

  private pageOf(number: number): Uint8Array {
    return this.pages[Math.floor(number / this.slotsPerPage)] as Uint8Array;
  }

  private offsetOf(number: number): number {
    return (number % this.slotsPerPage) * this.slotBytes;
  }
}

/** The length of the record that begins at this offset. */
export function recordBytesAt(bytes: Uint8Array, at: number): number {
  return recordHeadBytes + readLength(bytes, at) + readLength(bytes, at + 4);
}

export function recordAt(bytes: Uint8Array, at: number): Uint8Array {
  return bytes.subarray(at, at + recordBytesAt(bytes, at));
}

export function keyOf(record: Uint8Array): Uint8Array {
  return record.subarray(recordHeadBytes, recordHeadBytes + readLength(record, 0));
}

export function valueOf(record: Uint8Array): Uint8Array {
  return record.subarray(recordHeadBytes + readLength(record, 0));
}
