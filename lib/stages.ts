/** The stages of a new storage: it is blank, its node joins, and its log has begun. */
import type { State } from './state.js';

/**
 * A joining node saves this as its vote in each term. So every storage keeps the mark together with
 * the log, and the node has no vote to give.
 */
export const joiningVote = '(new)';

/** True if the log has an entry of a leader. */
export function hasBegun<C, S>(state: State<C, S>): boolean {
  return state.log.lastTerm > 0;
}

/** True if the node has a storage that has seen neither a candidate nor a leader. */
export function isBlank<C, S>(state: State<C, S>): boolean {
  return state.currentTerm === 0 && state.votedFor === null && state.own.isStored;
}
