/**
 * The content of one page of the file: `is inner: 1 byte, count: 2`, and then items in the order of
 * their keys. An item is `is link: 1 byte` and a record. The value of a link is
 * `id of a page: 6 bytes, its checksum: 4, amount: 6`.
 *
 * An inner block has only links, whose amount counts the records below. Its first link also takes
 * all lower keys. In a leaf, a link stands for a long record, and the amount is its length.
 */
import type { Key } from '../keys.js';
import type { Fields, StoredRecord } from '../record.js';
import {
  briefBytes,
  compareAt,
  expiryAt,
  fieldsOf,
  keyOf,
  placeIn,
  search,
  sizeAt,
  sizeOf,
  writeRecord,
} from '../record.js';

/** Fills a page of SQLite. A row that keeps its length is overwritten in place. */
export const blockBytes = 4056;

const firstItemAt = 3;
const linkBytes = 16;

export interface Link {
  readonly id: number;
  readonly checksum: number;
  readonly amount: number;
}

export function itemOf(fields: Fields): Uint8Array {
  const item = briefBytes(1 + sizeOf(fields));
  writeRecord(item, 1, fields);
  return item;
}

export function linkItem(key: Key, link: Link, revision = 0, expiry = 0): Uint8Array {
  const item = itemOf({ key, value: new Uint8Array(linkBytes), revision, expiry });
  item[0] = 1;
  writeLink(item, item.length, link);
  return item;
}

export class Block {
  /** Null: it has changed since the checksum in its link was made. */
  checksum: number | null = null;
  /** Where each item begins, and where the last one ends. */
  private readonly offsets = [firstItemAt];

  constructor(
    readonly id: number,
    private bytes: Uint8Array,
  ) {
    let at = firstItemAt;
    for (let left = read16(bytes, 1); left > 0; left -= 1) {
      this.offsets.push((at += 1 + sizeAt(bytes, at + 1)));
    }
  }

  static of(id: number, isInner: boolean, items: readonly Uint8Array[]): Block {
    const usedBytes = items.reduce((sum, { length }) => sum + length, firstItemAt);
    const bytes = new Uint8Array(Math.max(usedBytes, blockBytes));
    bytes[0] = Number(isInner);
    write16(bytes, 1, items.length);
    let at = firstItemAt;
    for (const item of items) {
      bytes.set(item, at);
      at += item.length;
    }
    return new Block(id, bytes);
  }

  get isInner(): boolean {
    return this.bytes[0] === 1;
  }

  get count(): number {
    return this.offsets.length - 1;
  }

  get usedBytes(): number {
    return this.offsetOf(this.count);
  }

  /** What the file stores. */
  get page(): Uint8Array {
    const length = Math.max(this.usedBytes, blockBytes);
    return length === this.bytes.length ? this.bytes : this.bytes.subarray(0, length);
  }

  /** The number of items before this key. The first `low` ones count in any case. */
  placeOf(key: Key, low = 0): number {
    return placeIn(search(this, this.bytes, key, low));
  }

  /** In an inner block: the place of the link that leads to this key. */
  wayTo(key: Key): number {
    const found = search(this, this.bytes, key, 1);
    return found < 0 ? ~found - 1 : found;
  }

  /** See `search`. */
  find(key: Key): number {
    return search(this, this.bytes, key);
  }

  /** Where the record of an item begins. */
  startOf(place: number): number {
    return this.offsetOf(place) + 1;
  }

  has(place: number, key: Key): boolean {
    return place < this.count && compareAt(this.bytes, this.offsetOf(place) + 1, key) === 0;
  }

  key(place: number): Key {
    return keyOf(this.record(place));
  }

  expiry(place: number): number {
    return expiryAt(this.bytes, this.startOf(place));
  }

  record(place: number): StoredRecord {
    return this.bytes.subarray(this.startOf(place), this.offsetOf(place + 1));
  }

  items(from = 0): Uint8Array[] {
    const starts = this.offsets.slice(from, -1);
    return starts.map((start, at) => this.bytes.subarray(start, this.offsetOf(from + at + 1)));
  }

  isLink(place: number): boolean {
    return this.bytes[this.offsetOf(place)] === 1;
  }

  link(place: number): Link {
    const { bytes } = this;
    const at = this.offsetOf(place + 1) - linkBytes;
    return {
      id: read48(bytes, at),
      checksum: read32(bytes, at + 6),
      amount: read48(bytes, at + 10),
    };
  }

  setLink(place: number, link: Link): void {
    writeLink(this.bytes, this.offsetOf(place + 1), link);
  }

  /** Counts the records in and below the items before this place. */
  recordsBefore(place: number): number {
    if (!this.isInner) return place;
    let records = 0;
    for (let each = 0; each < place; each += 1) records += this.link(each).amount;
    return records;
  }

  /** The place that divides its bytes in halves. */
  get middle(): number {
    const half = this.usedBytes / 2;
    return this.offsets.findIndex((offset) => offset >= half);
  }

  /** Copies a record to the end of a leaf. */
  push(record: StoredRecord): void {
    const at = this.usedBytes;
    const end = at + 1 + record.length;
    if (end > this.bytes.length) return this.splice(this.count, 0, itemOf(fieldsOf(record)));
    this.bytes[at] = 0;
    this.bytes.set(record, at + 1);
    this.offsets.push(end);
    write16(this.bytes, 1, this.count);
  }

  /** Whether the item is a record of the same size. */
  canOverwrite(place: number, fields: Fields): boolean {
    return !this.isLink(place) && sizeAt(this.bytes, this.startOf(place)) === sizeOf(fields);
  }

  overwrite(place: number, fields: Fields): void {
    writeRecord(this.bytes, this.startOf(place), fields);
  }

  /** Removes items, and copies one into their place. */
  splice(place: number, removed: number, item?: Uint8Array): void {
    const { offsets, usedBytes } = this;
    const start = this.offsetOf(place);
    const end = this.offsetOf(place + removed);
    const growth = (item?.length ?? 0) - (end - start);
    if (usedBytes + growth > this.bytes.length) {
      const old = this.bytes;
      this.bytes = new Uint8Array(usedBytes + growth);
      this.bytes.set(old);
    }
    const { bytes } = this;
    if (growth !== 0) bytes.copyWithin(end + growth, end, usedBytes);
    if (growth < 0) bytes.fill(0, usedBytes + growth, usedBytes);
    for (let each = place + removed; each < offsets.length; each += 1) {
      offsets[each] = this.offsetOf(each) + growth;
    }
    if (item === undefined) offsets.splice(place, removed);
    else {
      bytes.set(item, start);
      if (removed !== 1) offsets.splice(place, removed, start);
    }
    write16(bytes, 1, this.count);
    if (bytes.length > this.usedBytes + 2 * blockBytes) this.bytes = this.page.slice();
  }

  private offsetOf(place: number): number {
    return this.offsets[place] as number;
  }
}

function writeLink(bytes: Uint8Array, end: number, { id, checksum, amount }: Link): void {
  const at = end - linkBytes;
  write48(bytes, at, id);
  write32(bytes, at + 6, checksum);
  write48(bytes, at + 10, amount);
}

function read16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

function read32(bytes: Uint8Array, at: number): number {
  return read16(bytes, at) * 2 ** 16 + read16(bytes, at + 2);
}

function read48(bytes: Uint8Array, at: number): number {
  return read32(bytes, at) * 2 ** 16 + read16(bytes, at + 4);
}

/** Like the longer ones, it writes the lowest bits of the value. */
function write16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
}

function write32(bytes: Uint8Array, at: number, value: number): void {
  write16(bytes, at, value >>> 16);
  write16(bytes, at + 2, value);
}

function write48(bytes: Uint8Array, at: number, value: number): void {
  write16(bytes, at, value / 2 ** 32);
  write32(bytes, at + 2, value);
}
