/**
 * Tells each node which entries a leader has tried: its state machine has run their commands before
 * it proposed them, and none failed. A node on which such a command fails has another reducer or
 * another state. In any other entry, a command may fail on all nodes alike.
 *
 * The log has no place for that mark, because a command keeps its user's type. So a node keeps one
 * number, `triedAfter`: each entry of a later term in its log was tried. A leader sends the number
 * with its entries, and a follower saves it in the same write. Without it, nothing counts as tried.
 */
import type { Refusal } from './action.js';
import { ConfigError } from './config.js';
import type { Trial } from './input.js';
import type { AppendEntriesCall } from './message.js';
import type { Term } from './position.js';
import type { State } from './state.js';

export interface Tried {
  after: Term | undefined;
  /** The next write must save `after`. No message waits for that. */
  isDue: boolean;
  /** The state machine of this node tries its commands. */
  isOn: boolean;
  /** A digest of the initial state. Undefined if it is unknown, or a snapshot has replaced it. */
  initialDigest: number | undefined;
  /** The last tried proposal that was accepted. */
  lastProposal: number | null;
}

function setTriedAfter({ tried }: { readonly tried: Tried }, term: Term | undefined): void {
  tried.isDue ||= term !== tried.after;
  tried.after = term;
}

export function onTrialsBegun<C, S>(state: State<C, S>, initialDigest: number | undefined): void {
  state.tried.isOn = true;
  if (state.snapshot === null) state.tried.initialDigest = initialDigest;
}

/** Call it before the new leader appends its first entry. */
export function beginTriedTerm<C, S>(state: State<C, S>): void {
  const { isOn, after } = state.tried;
  setTriedAfter(state, isOn ? (after ?? state.log.lastTerm) : undefined);
}

/** Call it before a leader appends commands. A trial holds only for the log that it has assumed. */
export function admitTrial<C, S>(
  state: State<C, S>,
  proposal: number,
  trial?: Trial,
): Refusal | null {
  const { tried, currentTerm, log } = state;
  if (trial === undefined) {
    if (tried.after !== undefined) setTriedAfter(state, currentTerm);
    return null;
  }
  const { position, follows = tried.lastProposal } = trial;
  const isNext = position.term === currentTerm && position.index === log.lastIndex + 1;
  if (!isNext || follows !== tried.lastProposal) return 'logChanged';
  tried.lastProposal = proposal;
  return null;
}

/** What a leader adds to its calls. */
export function triedFieldsOf({ after, initialDigest }: Tried): object | undefined {
  if (after === undefined) return undefined;
  return { triedAfter: after, ...(initialDigest !== undefined && { initialDigest }) };
}

/**
 * Call it before a follower appends the entries of a call that fits its log. Throws a ConfigError
 * if the leader has another initial state, so that no command is acknowledged or applied.
 */
export function followTried<C, S>(state: State<C, S>, call: AppendEntriesCall<C>): void {
  const { tried, log, id } = state;
  const { triedAfter, initialDigest = tried.initialDigest, from, term } = call;
  if (tried.initialDigest !== undefined && initialDigest !== tried.initialDigest) {
    const text =
      `that of ${id} differs from that of its leader ${from}. Give all nodes the same one, and ` +
      'put times, random values and settings into a command';
    throw new ConfigError('initialState', text);
  }
  if (triedAfter === undefined) return setTriedAfter(state, undefined);
  // A log that ends in the leader's term has no entry that the leader lacks.
  const own = tried.after ?? (log.lastTerm === term ? 0 : log.lastTerm);
  setTriedAfter(state, Math.max(own, triedAfter));
}
