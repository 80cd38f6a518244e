/**
 * A history is the log of one founding, restore or recovery. Indexes and request ids have a meaning
 * only within one history.
 *
 *     5c1e0f6a9b3d7e42                       the identity of a founding: random
 *     5c1e0f6a9b3d7e42-2205756000-9a41c07e   of a restore of it: the first term, and a random part
 */
import type { Term } from '../../../lib/index.js';

export function foundedHistory(): string {
  return randomHex(8);
}

/** `source`: the history of the data, if it has an identity. */
export function restoredHistory(source: string | undefined, start: Term): string {
  return `${partsOf(source ?? foundedHistory()).founding}-${start}-${randomHex(4)}`;
}

/** Whether `history` has data of the same founding as `than`, and was made after it. */
export function isLaterRestore(history: string, than: string): boolean {
  const [later, earlier] = [partsOf(history), partsOf(than)];
  return later.founding === earlier.founding && later.start > earlier.start;
}

function partsOf(history: string): { readonly founding: string; readonly start: Term } {
  const [founding = '', start = 0] = history.split('-');
  return { founding, start: Number(start) };
}

export function randomHex(length: number): string {
  const bytes = crypto.getRandomValues(new Uint8Array(length));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
