/** The notes with the newest incarnation of each id: see `rules.ts` and `replaced-stores.ts`. */
import type { LogIndex, NodeId } from '../../../../lib/index.js';
import { crc32 } from '../../../codec/internal.js';
import type { Note } from '../state/notes.js';

/** In a request for a barrier: the node has its own disk, and stays a voter. */
export const sameIncarnation = 0;

const prefix = 'disk ';

/** The ids that are no members, and whose incarnations are kept: they may be added again. */
const maxFormerIds = 256;

/** The name of a note is too short for a long id. */
export function incarnationNote(id: NodeId): string {
  if (id.length <= 48) return prefix + id;
  const checksum = crc32(new TextEncoder().encode(id));
  return `${prefix}${encodeURIComponent(id).slice(-47)} ${checksum}`;
}

/** 0: the id has the disk with which the cluster began. */
export function incarnationIn(notes: ReadonlyMap<string, string>, note: string): LogIndex {
  return Number(notes.get(note) ?? 0);
}

export function isIncarnationNote(note: string): boolean {
  return note.startsWith(prefix);
}

/** What the leader logs for a new incarnation. */
export function incarnationItems(
  notes: ReadonlyMap<string, string>,
  members: readonly NodeId[],
  id: NodeId,
  incarnation: number,
): Note[] {
  const surplus = surplusNotes(notes, [id, ...members]).map((note) => ({ note, value: null }));
  return [{ note: incarnationNote(id), value: `${incarnation}` }, ...surplus];
}

/** The oldest notes of former members, beyond the limit. */
function surplusNotes(notes: ReadonlyMap<string, string>, members: readonly NodeId[]): string[] {
  const needed = members.map(incarnationNote);
  return [...notes.keys()]
    .filter((note) => isIncarnationNote(note) && !needed.includes(note))
    .sort((a, b) => incarnationIn(notes, b) - incarnationIn(notes, a))
    .slice(maxFormerIds);
}
