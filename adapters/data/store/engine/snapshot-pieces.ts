/** The bytes of a snapshot of the store. A piece is a format of one byte, and then records. */
import { crc32 } from '../../../codec/internal.js';
import { DecodeError } from '../../../codec/index.js';
import { readLength, writeLength } from '../commands.js';
import { FrozenRange } from '../frozen-range.js';
import { allKeys, toKey } from '../keys.js';
import { totalBytes } from './page.js';
import type { Fields, StoredRecord } from '../record.js';
import {
  compareRecords,
  fieldsOf,
  headBytes,
  keyBytesOf,
  sizeAt,
  toRecord,
  valueOf,
} from '../record.js';
import type { Frozen, Records } from '../records.js';
import type { Keyspace } from './keyspace.js';
import { firstRevision } from './keyspace.js';

/**
 * `plain`: before the upgrade, a record is `length of the key: 4 bytes, length of the value: 4,
 * key, value`, in any order. After it, a snapshot has at least one piece of each other format.
 */
const formats = { plain: 1, keys: 2, timers: 3 };
const plainHeadBytes = 8;

/** A step ends after this many records. A checksum takes longer than a copy. */
const recordsPerStep = { piece: 2048, checksum: 512 };

type Step = readonly [format: number, records: readonly StoredRecord[]];

/**
 * The state as it is now: each piece is made when it is taken, while the state changes.
 * `reuseBuffer`: see `Machine`.
 */
export function snapshotPieces(
  store: Keyspace,
  isUpgraded: boolean,
  reuseBuffer: boolean,
): Iterable<Uint8Array> {
  return encodePieces(stepsOf(freeze(store, isUpgraded), recordsPerStep.piece), reuseBuffer);
}

/**
 * The checksum of the state as it is now: see `Machine`. It adds up the checksums of the
 * records, because older nodes store them in any order.
 */
export function sumOfChecksums(store: Keyspace, isUpgraded: boolean): Iterable<number> {
  return runningSums(stepsOf(freeze(store, isUpgraded), recordsPerStep.checksum));
}

function freeze({ keys, timers }: Keyspace, isUpgraded: boolean): Map<number, Frozen> {
  const frozen = frozenOf(keys);
  if (!isUpgraded) return new Map([[formats.plain, frozen]]);
  return new Map([[formats.keys, frozen]]).set(formats.timers, frozenOf(timers));
}

function frozenOf(records: Records): Frozen {
  return records.freeze?.() ?? new FrozenRange(records, allKeys);
}

function* stepsOf(ranges: Map<number, Frozen>, count: number): Generator<Step> {
  try {
    for (const [format, range] of ranges) while (!range.isRead) yield [format, range.next(count)];
  } finally {
    for (const range of ranges.values()) range.release();
  }
}

function* runningSums(steps: Iterable<Step>): Generator<number> {
  let sum = 0;
  for (const [format, records] of steps) {
    for (const record of records) {
      sum = (sum + (format === formats.plain ? plainChecksum(record) : crc32(record))) >>> 0;
    }
    yield sum;
  }
}

function plainChecksum(record: StoredRecord): number {
  const key = keyBytesOf(record);
  return crc32(valueOf(record), crc32(key, key.length));
}

function* encodePieces(steps: Iterable<Step>, reuseBuffer: boolean): Generator<Uint8Array> {
  let buffer = new Uint8Array();
  for (const [format, records] of steps) {
    const isPlain = format === formats.plain;
    if (isPlain && records.length === 0) return;
    const length = 1 + totalBytes(records);
    if (!reuseBuffer || buffer.length < length) buffer = new Uint8Array(length);
    buffer[0] = format;
    let end = 1;
    for (const record of records) {
      const bytes = isPlain ? record.subarray(headBytes - plainHeadBytes) : record;
      buffer.set(bytes, end);
      if (isPlain) {
        writeLength(buffer, end, keyBytesOf(record).length);
        writeLength(buffer, end + 4, valueOf(record).length);
      }
      end += bytes.length;
    }
    yield buffer.subarray(0, end);
  }
}

/** Adds the records of a piece. Returns whether its store was upgraded. Throws a DecodeError. */
export function readPiece(store: Keyspace, piece: Uint8Array): boolean {
  for (const records = readRecords(store, piece); records.next().done !== true;);
  return isUpgradedPiece(piece);
}

export function isUpgradedPiece([format]: Uint8Array): boolean {
  return format !== formats.plain;
}

/** Adds the records of a piece, and yields after each short step. Throws a DecodeError. */
export function* readRecords(store: Keyspace, piece: Uint8Array): Generator<void, void> {
  const [format = 0] = piece;
  const map = format === formats.timers ? store.timers : store.keys;
  const records = recordsOf(piece);
  if (continuesInOrder(map, records)) {
    yield map.append(records);
    return;
  }
  for (const record of records) {
    const { size } = map;
    map.set(fieldsOf(record));
    if (map.size === size) throw unreadable(format);
    yield;
  }
}

function continuesInOrder(map: Records, records: readonly StoredRecord[]): boolean {
  const [last] = map.heads.scan(allKeys, true);
  return records.every((record, at) => {
    const before = at === 0 ? last : records[at - 1];
    return before === undefined || compareRecords(before, 0, record, 0) < 0;
  });
}

function recordsOf(piece: Uint8Array): StoredRecord[] {
  // `subarray` is slower on a Buffer.
  const bytes = new Uint8Array(piece.buffer, piece.byteOffset, piece.length);
  const [format = 0] = bytes;
  if (!Object.values(formats).includes(format)) throw unreadable(format);
  const isPlain = format === formats.plain;
  const records: StoredRecord[] = [];
  for (let at = 1; at < bytes.length;) {
    const length = isPlain
      ? plainHeadBytes + readLength(bytes, at) + readLength(bytes, at + 4)
      : sizeAt(bytes, at);
    if (at + length > bytes.length) throw unreadable(format);
    const record = bytes.subarray(at, (at += length));
    records.push(isPlain ? toRecord(plainFields(record)) : record);
  }
  return records;
}

/** Null: the piece has deadlines. Throws a DecodeError, also if its store was not upgraded. */
export function keysOfPiece(piece: Uint8Array): StoredRecord[] | null {
  const [format = 0] = piece;
  if (format === formats.timers) return null;
  if (format !== formats.keys) throw unreadable(format);
  return recordsOf(piece);
}

export function pieceOfKeys(records: readonly StoredRecord[]): Uint8Array {
  return encodePieces([[formats.keys, records]], false).next().value as Uint8Array;
}

function plainFields(record: Uint8Array): Fields {
  const valueAt = plainHeadBytes + readLength(record, 0);
  const key = toKey(record.subarray(plainHeadBytes, valueAt));
  return { key, value: record.subarray(valueAt), revision: firstRevision, expiry: 0 };
}

function unreadable(format: number): DecodeError {
  return new DecodeError(
    `this version of the program can not read the stored data, of format ${format}: start the ` +
      'node with the version that wrote it',
  );
}
