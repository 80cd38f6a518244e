/** The id with which an EventSource reconnects: a revision, and the mark of its history. */
import { createHash } from 'node:crypto';
import { wholeNumber } from './input.js';

/** A fraction below the precision of a number: programs read ids with `Number`. */
export function markOf(history: string): string {
  return `.${'0'.repeat(13)}${createHash('sha256').update(history).digest().readUIntBE(0, 6)}`;
}

/** Throws a NotApplied. */
export function parseEventId(id: string): { readonly after: number; readonly mark: string } {
  const [, revision = id, mark = ''] = /^(\d+)(\.0{13}\d+)$/.exec(id) ?? [];
  return { after: wholeNumber(revision, 'Last-Event-ID', 0), mark };
}
