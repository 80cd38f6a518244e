/** Marks the commands that keep or end a lease or a lock. */

/**
 * A `renewal` goes before the requests that wait. A `release` keeps its place, because it must
 * follow the holder's writes, and is still sent when the client closes. Both can be applied twice.
 */
export type Purpose = 'renewal' | 'release';

/** A client that closes, or a node that stops, waits at most this long for its releases. */
export const releaseTimeoutMs = 2000;

const purposeKey = Symbol.for('rxraft.purpose');

/** Options for the `dispatch` of a replica. */
export function withPurpose(purpose: Purpose | undefined): object {
  return { [purposeKey]: purpose };
}

export function purposeIn(options: object): Purpose | undefined {
  return (options as { readonly [purposeKey]?: Purpose })[purposeKey];
}
