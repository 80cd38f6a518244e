/**
 * Notes are short facts about the cluster that the log replicates: the identity of its history, and
 * the incarnations of its members.
 *
 * Batches and snapshots store a note as the address of a reserved id. So nodes that know no notes
 * can read both, and keep the notes in their own snapshots, until one of them leads a change of
 * members. The address is no valid URL, so they never connect to it.
 */

export interface Note {
  /** The name: at most 63 characters. */
  readonly note: string;
  /** At most 200 characters, and no `]`. Null removes the note. */
  readonly value: string | null;
}

/** The note with the random identity of a founding, a restore or a recovery. */
export const historyNote = 'history';

const idPrefix = '\0';
const addressForm = /^\[note (.*)\]:1$/s;

export function fieldsOfNote({ note, value }: Note): readonly [string, string | null] {
  return [idPrefix + note, value === null ? null : `[note ${value}]:1`];
}

/** Null if the fields are the id and the address of a member. */
export function noteOf(id: unknown, address: unknown): Note | null {
  if (typeof id !== 'string' || !id.startsWith(idPrefix)) return null;
  const value = typeof address === 'string' ? addressForm.exec(address)?.[1] : address;
  return typeof value === 'string' || value === null ? { note: id.slice(1), value } : null;
}

export function applyNote(notes: Map<string, string>, { note, value }: Note): void {
  // An old log may remove notes, but the identity of a history is final.
  if (note === historyNote && notes.has(note)) return;
  if (value === null) notes.delete(note);
  else notes.set(note, value);
}
