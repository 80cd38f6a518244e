/** The id with which an EventSource reconnects: a revision, and the mark of its history. */
import { createHash } from 'node:crypto';
import { abilities } from '../../replica/formats.js';
import type { NodeStatus } from '../../replica/protocol.js';
import { wholeNumber } from './input.js';

const recheckMs = 5000;

/** A fraction below the precision of a number: programs read ids with `Number`. */
export function markOf(history: string): string {
  return `.${'0'.repeat(13)}${createHash('sha256').update(history).digest().readUIntBE(0, 6)}`;
}

/** Throws a NotApplied. */
export function parseEventId(id: string): { readonly after: number; readonly mark: string } {
  const [, revision = id, mark = ''] = /^(\d+)(\.0{13}\d+)$/.exec(id) ?? [];
  return { after: wholeNumber(revision, 'Last-Event-ID', 0), mark };
}

/**
 * Tells whether all responding members read marks. Another one would refuse a mark, which
 * ends an EventSource. Only the first call waits for the members.
 */
export function markSupport(
  askOthers: () => Promise<readonly (Pick<NodeStatus, 'readsMarks'> | null)[]>,
): () => Promise<boolean> {
  let known: Promise<boolean> | undefined;
  let dueAt = 0;
  const check = async (): Promise<boolean> => {
    dueAt = Infinity;
    const others = await askOthers();
    const allRead = others.every((each) => each === null || abilities.eventMarks(each));
    if (!allRead || others.includes(null)) dueAt = performance.now() + recheckMs;
    return (known = Promise.resolve(allRead));
  };
  return () => {
    known ??= check();
    if (performance.now() >= dueAt) void check();
    return known;
  };
}
