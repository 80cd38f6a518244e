/**
 * The `triedAfter` and `initialDigest` of a leader's calls as a short text, because not every
 * member can decode them in a message. A transport sends the note where such a member ignores it.
 *
 * A note holds for the calls of one term. Within a term `triedAfter` only rises, so a call that has
 * waited may arrive with a later note.
 */
import type { AppendEntriesCall, Message } from '../../lib/message.js';
import type { Term } from '../../lib/position.js';

export interface TriedNote {
  readonly term: Term;
  readonly fields: Pick<AppendEntriesCall, 'triedAfter' | 'initialDigest'>;
}

/** Empty if the call has no `triedAfter`. Otherwise it has the form of a node id. */
export function encodeNote({ term, triedAfter, initialDigest }: AppendEntriesCall): string {
  return triedAfter === undefined ? '' : `\0tried ${term} ${triedAfter} ${initialDigest ?? ''}`;
}

/** Returns null for any other text. */
export function decodeNote(text: string): TriedNote | null {
  const [, term, after, digest] = /^\0tried (\d{1,16}) (\d{1,16}) (\d{0,16})$/.exec(text) ?? [];
  if (term === undefined) return null;
  const fields = { triedAfter: Number(after), ...(digest && { initialDigest: Number(digest) }) };
  return { term: Number(term), fields };
}

/** Adds the fields of a note to a message that was just decoded. */
export function withNote<C>(message: Message<C>, note: TriedNote | null): Message<C> {
  const fits = message.type === 'appendEntriesCall' && message.term === note?.term;
  return fits ? Object.assign(message, note.fields) : message;
}
