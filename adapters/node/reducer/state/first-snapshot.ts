/**
 * Reads the snapshots of the first release: `[1, state, answers]`. Only the program has the codec
 * of that state, so it stays encoded, after a marker piece, until a node loads it.
 */
import type { Recovered } from '../../../../lib/index.js';
import { joinBytes, lengthPrefix, naturalOf, unpackList } from '../../../codec/internal.js';
import { DecodeError } from '../../../codec/index.js';
import { parseRequestId } from '../../replica/requests/command-log.js';
import { marker } from './decode-state.js';
import { packHead } from '../../replica/state/snapshot-head.js';
import { SessionTable } from '../../replica/state/sessions.js';

type Bytes = Uint8Array;

const pieceBytes = 256 << 10;

/** In an inline snapshot, these bytes would begin a piece of over 2 GB. */
export function isFirstSnapshot(data: Bytes): boolean {
  return data[0] === 0x93 && data[1] === 1;
}

/** Throws a DecodeError. */
export function* piecesOfFirstSnapshot(data: Bytes): Generator<Bytes> {
  const [, state, answers] = unpackList(data);
  if (!(state instanceof Uint8Array && answers instanceof Uint8Array)) {
    throw new DecodeError('the snapshot has no state');
  }
  const sessions = sessionsOf(unpackList(answers)).pieces();
  yield packHead({
    sessionPieces: sessions.length,
    version: 1,
    addresses: new Map(),
    notes: new Map(),
  });
  yield* sessions;
  yield* piecesOfEncodedState(state);
}

export function* piecesOfEncodedState(state: Bytes): Generator<Bytes> {
  yield Uint8Array.of(marker);
  for (let at = 0; at < state.length; at += pieceBytes) yield state.subarray(at, at + pieceBytes);
}

function sessionsOf(fields: readonly unknown[]): SessionTable {
  const sessions = new SessionTable();
  for (let at = 0; at < fields.length; at += 3) {
    const [id, digest, result] = fields.slice(at, at + 3);
    if (typeof id !== 'string' || !(typeof result === 'string' || result instanceof Uint8Array)) {
      throw new DecodeError('the snapshot has an invalid answer');
    }
    sessions.add(parseRequestId(id), { digest: naturalOf(digest), result });
  }
  return sessions;
}

/** Converts a snapshot of the first release to the form of `inlineSnapshots`. */
export function withInlineSnapshot(recovered: Recovered<Bytes, Bytes>): Recovered<Bytes, Bytes> {
  const { snapshot } = recovered;
  if (!snapshot || !isFirstSnapshot(snapshot.data)) return recovered;
  const pieces = [...piecesOfFirstSnapshot(snapshot.data)];
  const data = joinBytes(pieces.flatMap((piece) => [lengthPrefix(piece), piece]));
  return { ...recovered, snapshot: { ...snapshot, data } };
}
