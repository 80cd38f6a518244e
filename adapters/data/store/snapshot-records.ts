/**
 * Reads and changes the keys in the snapshot of a node, with one piece in memory. Its store must
 * have transactions, as that of an app always has.
 */
import type { Pieces } from '../../node/replica/internal.js';
import { headOf } from '../../node/replica/internal.js';
import { firstRevision } from './engine/keyspace.js';
import { keysOfPiece, pieceOfKeys } from './engine/snapshot-pieces.js';
import type { Key, Range } from './keys.js';
import type { StoredRecord } from './record.js';
import { keyOf, toRecord } from './record.js';

/** Reads no piece after the range. Throws a DecodeError. */
export async function* scanSnapshot(pieces: Pieces, range: Range): AsyncGenerator<StoredRecord> {
  for await (const { piece, isOfStore } of marked(pieces)) {
    if (!isOfStore) continue;
    for (const record of keysOfPiece(piece) ?? []) {
      const key = keyOf(record);
      if (key >= range.end) return;
      if (key >= range.start) yield record;
    }
  }
}

/** The same snapshot with one key set or, with null, deleted. Throws a DecodeError. */
export async function* snapshotWith(
  pieces: Pieces,
  key: Key,
  value: Uint8Array | null,
): AsyncGenerator<Uint8Array> {
  const added =
    value === null ? [] : [toRecord({ key, value, revision: firstRevision, expiry: 0 })];
  let isDone = false;
  for await (const { piece, isOfStore } of marked(pieces)) {
    if (isDone || !isOfStore) {
      yield piece;
      continue;
    }
    const records = keysOfPiece(piece);
    if (records === null) {
      // The deadlines follow the last key.
      isDone = true;
      yield* [pieceOfKeys(added), piece];
      continue;
    }
    const before = records.filter((record) => keyOf(record) < key);
    const after = records.filter((record) => keyOf(record) > key);
    isDone = before.length < records.length;
    yield isDone ? pieceOfKeys([...before, ...added, ...after]) : piece;
  }
}

/** The pieces of the store follow the head and the sessions. */
async function* marked(pieces: Pieces): AsyncGenerator<{ piece: Uint8Array; isOfStore: boolean }> {
  let place: number | undefined;
  for await (const piece of pieces) {
    place = place === undefined ? -headOf(piece).sessionPieces : place + 1;
    yield { piece, isOfStore: place > 0 };
  }
}
