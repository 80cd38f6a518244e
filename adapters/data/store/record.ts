/**
 * A key with its value, in memory and in snapshots:
 * `length of the key: 3 bytes, length of the value: 3, revision: 8, expiry: 8, key, value`.
 */
import type { Key } from './keys.js';
import { readNumber, toKey, writeNumber } from './keys.js';

export type StoredRecord = Uint8Array;

export const headBytes = 22;

export interface Fields {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly revision: number;
  /** Above 0: when the key expires, as `Date.now()`. Below 0: the negated id of its lease. */
  readonly expiry: number;
}

export const noValue: Uint8Array = new Uint8Array();

export function sizeOf({ key, value }: Fields): number {
  return headBytes + key.length + value.length;
}

export function writeRecord(bytes: Uint8Array, at: number, fields: Fields): void {
  const { key, value } = fields;
  writeLength(bytes, at, key.length);
  writeLength(bytes, at + 3, value.length);
  writeNumber(bytes, at + 6, fields.revision);
  writeNumber(bytes, at + 14, fields.expiry);
  const keyAt = at + headBytes;
  for (let each = 0; each < key.length; each += 1) bytes[keyAt + each] = key.charCodeAt(each);
  bytes.set(value, keyAt + key.length);
}

export function toRecord(fields: Fields): StoredRecord {
  const record = new Uint8Array(sizeOf(fields));
  writeRecord(record, 0, fields);
  return record;
}

/** V8 allocates a typed array of more than 64 bytes outside of its heap, which is slow. */
const pooledBytes = { least: 65, most: 1024, buffer: 8192 };
let pool = new ArrayBuffer(0);
let poolEnd = 0;

/** Zeros that may share their buffer with other bytes. Copy them to keep them for long. */
export function briefBytes(length: number): Uint8Array {
  if (length < pooledBytes.least || length > pooledBytes.most) return new Uint8Array(length);
  if (poolEnd + length > pool.byteLength) {
    pool = new ArrayBuffer(pooledBytes.buffer);
    poolEnd = 0;
  }
  poolEnd += length;
  return new Uint8Array(pool, poolEnd - length, length);
}

/** A copy in `briefBytes`. */
export function briefCopyOf(record: StoredRecord): StoredRecord {
  const copy = briefBytes(record.length);
  copy.set(record);
  return copy;
}

export function fieldsOf(record: StoredRecord): Fields {
  const [key, value] = [keyOf(record), valueOf(record)];
  return { key, value, revision: revisionOf(record), expiry: expiryOf(record) };
}

/** The length of the record that begins at this offset. */
export function sizeAt(bytes: Uint8Array, at: number): number {
  return headBytes + readLength(bytes, at) + readLength(bytes, at + 3);
}

/** Below 0 if the record at this offset is before the key. */
export function compareAt(bytes: Uint8Array, at: number, key: Key): number {
  const length = readLength(bytes, at);
  const common = Math.min(length, key.length);
  for (let each = 0; each < common; each += 1) {
    const difference = (bytes[at + headBytes + each] as number) - key.charCodeAt(each);
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

/** Below 0 if the record at the first offset has the lower key. */
export function compareRecords(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number): number {
  const aLength = readLength(a, aAt);
  const bLength = readLength(b, bAt);
  const end = headBytes + Math.min(aLength, bLength);
  for (let each = headBytes; each < end; each += 1) {
    const difference = (a[aAt + each] as number) - (b[bAt + each] as number);
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/** Records in one buffer, in the order of their keys. */
export interface SortedRecords {
  readonly count: number;
  startOf(place: number): number;
}

/**
 * Returns the place of the key, from `first` on. For a missing key, it returns `~place`, which is
 * negative. Neighbouring keys begin alike, so it skips what both bounds share with the key.
 */
export function search(records: SortedRecords, bytes: Uint8Array, key: Key, first = 0): number {
  let low = first;
  let high = records.count;
  let sharedWithLow = 0;
  let sharedWithHigh = 0;
  while (low < high) {
    const middle = (low + high) >> 1;
    const at = records.startOf(middle);
    const length = readLength(bytes, at);
    let order = 0;
    let shared = Math.min(sharedWithLow, sharedWithHigh);
    for (const end = Math.min(length, key.length); shared < end; shared += 1) {
      order = (bytes[at + headBytes + shared] as number) - key.charCodeAt(shared);
      if (order !== 0) break;
    }
    order ||= length - key.length;
    if (order === 0) return middle;
    if (order < 0) {
      low = middle + 1;
      sharedWithLow = shared;
    } else {
      high = middle;
      sharedWithHigh = shared;
    }
  }
  return ~low;
}

/** The place in a result of `search`, whether or not the key is there. */
export function placeIn(found: number): number {
  return found < 0 ? ~found : found;
}

/** One byte of the key of the record at this offset, or -1 beyond its end. */
export function keyByteAt(bytes: Uint8Array, at: number, place: number): number {
  return place < readLength(bytes, at) ? (bytes[at + headBytes + place] as number) : -1;
}

export function keyBytesOf(record: StoredRecord): Uint8Array {
  return record.subarray(headBytes, headBytes + readLength(record, 0));
}

export function keyOf(record: StoredRecord): Key {
  return toKey(keyBytesOf(record));
}

export function valueOf(record: StoredRecord): Uint8Array {
  return record.subarray(headBytes + readLength(record, 0));
}

export function revisionOf(record: StoredRecord): number {
  return readNumber(record, 6);
}

export function expiryOf(record: StoredRecord): number {
  return expiryAt(record, 0);
}

export function expiryAt(bytes: Uint8Array, at: number): number {
  return readNumber(bytes, at + 14);
}

function writeLength(bytes: Uint8Array, at: number, length: number): void {
  bytes[at] = length >>> 16;
  bytes[at + 1] = length >>> 8;
  bytes[at + 2] = length;
}

function readLength(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0);
}
