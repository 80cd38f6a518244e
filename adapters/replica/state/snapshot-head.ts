/** The first piece of a snapshot. */
import type { NodeId } from '../../../lib/position.js';
import { naturalOf } from '../../codec/entries.js';
import { DecodeError, pack, unpackList } from '../../codec/message-pack.js';
import { formatOf } from '../requests/command-log.js';
import { applyNote, fieldsOfNote, noteOf } from './notes.js';

/** The second format has the version of the reducer. The first one is for version 1. */
const snapshotFormat = 1;
const versionedFormat = 2;

/** The snapshot before the first entry, for programs that don't know the initial state. */
export const initialSnapshot: readonly Uint8Array[] = [pack([versionedFormat, 0, 0])];

interface SnapshotHead {
  readonly sessionPieces: number;
  /** Of the reducer. */
  readonly version: number;
  readonly addresses: Map<NodeId, string>;
  readonly notes: Map<string, string>;
}

export function packHead({ sessionPieces, version, addresses, notes }: SnapshotHead): Uint8Array {
  const counts = [sessionPieces, ...(version === 1 ? [] : [version])];
  const format = version === 1 ? snapshotFormat : versionedFormat;
  const noted = [...notes].flatMap(([note, value]) => fieldsOfNote({ note, value }));
  return pack([format, ...counts, ...[...addresses].flat(), ...noted]);
}

/** Reads the first piece of a snapshot. Throws a DecodeError if this program can't read it. */
export function headOf(piece: Uint8Array): SnapshotHead {
  const [format, sessionPieces, ...fields] = unpackList(piece);
  if (format !== snapshotFormat && format !== versionedFormat) {
    throw new DecodeError(
      `this version of the program can not read the snapshot, of format ${formatOf(format)}: ` +
        'start the node with the version that wrote it',
    );
  }
  const version = format === versionedFormat ? naturalOf(fields.shift()) : 1;
  const addresses = new Map<NodeId, string>();
  const notes = new Map<string, string>();
  for (let at = 0; at < fields.length; at += 2) {
    const [id, address] = fields.slice(at, at + 2);
    if (typeof id !== 'string' || typeof address !== 'string') {
      throw new DecodeError('the snapshot has an invalid address');
    }
    const note = noteOf(id, address);
    if (note === null) addresses.set(id, address);
    else applyNote(notes, note);
  }
  return { sessionPieces: naturalOf(sessionPieces), version, addresses, notes };
}
