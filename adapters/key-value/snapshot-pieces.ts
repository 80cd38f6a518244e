/** The bytes of a snapshot of the store. A piece is a version of one byte, and then records. */
import { crc32 } from '../codec/checksum.js';
import { DecodeError } from '../codec/values.js';
import type { Pieces } from '../replica/application.js';
import { keyOf, recordAt, recordBytesAt, valueOf } from './slabs.js';
import { SnapshotMap } from './snapshot-map.js';

const version = 1;

/** A piece is full at this size. */
const pieceBytes = 256 << 10;

/** A step ends after this many records. A checksum takes longer than a copy. */
const recordsPerStep = { piece: 2048, checksum: 512 };

/**
 * The state as it is now: each piece is made when it is taken, while the state changes.
 * `reuseBuffer`: see `Application`.
 */
export function snapshotPieces(store: SnapshotMap, reuseBuffer = false): Iterable<Uint8Array> {
  return encodePieces(store.freeze().drain(), reuseBuffer);
}

/**
 * The checksum of the state as it is now: see `Application`. It adds up the checksums of the
 * records, because nodes store them in different orders.
 */
export function sumOfChecksums(store: SnapshotMap): Iterable<number> {
  return runningSums(store.freeze().drain());
}

type Records = readonly Uint8Array[];

function* runningSums(ranges: Iterable<Records>): Generator<number> {
  let sum = 0;
  yield sum;
  for (const records of groupIntoSteps(ranges, recordsPerStep.checksum)) {
    for (const record of records) {
      const key = keyOf(record);
      sum = (sum + crc32(valueOf(record), crc32(key, key.length))) >>> 0;
    }
    yield sum;
  }
}

function* encodePieces(ranges: Iterable<Records>, reuseBuffer: boolean): Generator<Uint8Array> {
  let buffer = new Uint8Array();
  for (const records of groupIntoSteps(ranges, recordsPerStep.piece)) {
    const length = records.reduce((sum, record) => sum + record.length, 1);
    if (!reuseBuffer || buffer.length < length) buffer = new Uint8Array(length);
    buffer[0] = version;
    let end = 1;
    for (const record of records) {
      buffer.set(record, end);
      end += record.length;
    }
    yield buffer.subarray(0, end);
  }
}

/** Joins the ranges until they have the size of a piece, or at least `count` records. */
function* groupIntoSteps(ranges: Iterable<Records>, count: number): Generator<Records> {
  let step: Uint8Array[] = [];
  let bytes = 0;
  for (const records of ranges) {
    for (const record of records) {
      step.push(record);
      bytes += record.length;
    }
    if (bytes < pieceBytes && step.length < count) continue;
    yield step;
    step = [];
    bytes = 0;
  }
  if (step.length > 0) yield step;
}

/** Throws a DecodeError. */
export async function readSnapshot(pieces: Pieces): Promise<SnapshotMap> {
  const store = new SnapshotMap();
  for await (const piece of pieces) readPiece(store, piece);
  return store;
}

function readPiece(store: SnapshotMap, piece: Uint8Array): void {
  // `subarray` is slower on a Buffer.
  const bytes = new Uint8Array(piece.buffer, piece.byteOffset, piece.length);
  if (bytes[0] !== version) throw unreadable(bytes);
  for (let at = 1; at < bytes.length;) {
    const record = recordAt(bytes, at);
    at += recordBytesAt(bytes, at);
    if (at > bytes.length) throw unreadable(bytes);
    const { size } = store;
    store.set(keyOf(record), valueOf(record));
    if (store.size === size) throw unreadable(bytes);
  }
}

function unreadable([format]: Uint8Array): DecodeError {
  return new DecodeError(
    `this version of the program can not read the stored data, of format ${format}: start the ` +
      'node with the version that wrote it',
  );
}
