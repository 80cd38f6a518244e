/** The first piece of a snapshot. */
import type { NodeId } from '../../../../lib/index.js';
import { naturalOf, pack, unpackList } from '../../../codec/internal.js';
import { DecodeError } from '../../../codec/index.js';
import { snapshotFormats } from '../formats.js';
import { formatOf } from '../requests/command-log.js';
import { applyNote, fieldsOfNote, noteOf } from './notes.js';

/** The snapshot before the first entry, for programs that don't know the initial state. */
export const initialSnapshot: readonly Uint8Array[] = /* @__PURE__ */ (() => [
  pack([snapshotFormats.versioned, 0, 0]),
])();

/** What the head says about the machine. */
export interface MachineHead {
  /** 0: its initial state. */
  readonly version: number;
  readonly isUpgraded?: boolean;
}

interface SnapshotHead extends MachineHead {
  readonly sessionPieces: number;
  readonly addresses: Map<NodeId, string>;
  readonly notes: Map<string, string>;
}

export function packHead(head: SnapshotHead): Uint8Array {
  const { sessionPieces, version, addresses, notes, isUpgraded = false } = head;
  const olderFormat = version === 1 ? snapshotFormats.plain : snapshotFormats.versioned;
  const format = isUpgraded ? snapshotFormats.upgraded : olderFormat;
  const counts = [sessionPieces, ...(format === snapshotFormats.plain ? [] : [version])];
  const noted = [...notes].flatMap(([note, value]) => fieldsOfNote({ note, value }));
  return pack([format, ...counts, ...[...addresses].flat(), ...noted]);
}

/** Reads the first piece of a snapshot. Throws a DecodeError if this program can't read it. */
export function headOf(piece: Uint8Array): SnapshotHead {
  const [format, sessionPieces, ...fields] = unpackList(piece);
  const isUpgraded = format === snapshotFormats.upgraded;
  if (format !== snapshotFormats.plain && format !== snapshotFormats.versioned && !isUpgraded) {
    throw new DecodeError(
      `this version of the program can not read the snapshot, of format ${formatOf(format)}: ` +
        'start the node with the version that wrote it',
    );
  }
  const version = format === snapshotFormats.plain ? 1 : naturalOf(fields.shift());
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
  return { sessionPieces: naturalOf(sessionPieces), version, isUpgraded, addresses, notes };
}
