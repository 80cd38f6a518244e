/**
 * Log replication (§5.3): proposals, AppendEntries on the follower, and the replies on the leader.
 */
import type { Refusal } from './action.js';
import type { Peer } from './calls.js';
import { advanceCommit } from './commitment.js';
import { becomeFollower, followLeader, isSecondLeader } from './election.js';
import type { LogEntries, TermRun } from './entries.js';
import { maxEntriesPerMessage } from './config.js';
import { areWellFormed, lastIndex, lastTerm } from './entries.js';
import type { Trial } from './input.js';
import { ensure } from './invariant.js';
import type { AppendEntriesCall, AppendEntriesReply } from './message.js';
import {
  isOfEmptiedVoter,
  isOfJoiningNode,
  joinIfBlank,
  noteProgress,
  refusesLeader,
} from './own-data.js';
import { noteCall, noteSign } from './patience.js';
import type { LogIndex, LogPosition } from './position.js';
import { origin } from './position.js';
import { heartbeat, quorumRound } from './reads.js';
import type { State } from './state.js';
import { admitTrial, followTried } from './tried.js';

/** At most this many leaders of older terms get a reply in one turn. */
const maxStaleLeaders = 64;

/**
 * Adds one entry per command to the leader's log, and schedules the calls that send them (§5.3).
 * Returns the position of the first command, or the reason why none was appended.
 */
export function onProposed<C, S>(
  state: State<C, S>,
  commands: readonly C[],
  proposal = 0,
  trial?: Trial,
): LogPosition | Refusal {
  if (state.role !== 'leader') return 'notLeader';
  if (state.transfer !== null) return 'transferring';
  if (commands.length === 0) return 'emptyProposal';
  if (isOverloaded(state, commands.length)) return 'overloaded';
  const refusal = admitTrial(state, proposal, trial);
  if (refusal !== null) return refusal;
  const index = state.log.lastIndex + 1;
  state.log.appendCommands(commands);
  state.callsDue = true;
  return { term: state.currentTerm, index };
}

function isOverloaded<C, S>(state: State<C, S>, count: number): boolean {
  const { log, limits, commitIndex } = state;
  if (log.lastIndex - commitIndex + count > limits.uncommittedEntries) return true;
  if (state.estimatesSizes) return false;
  return log.bytesBetween(commitIndex, log.lastIndex) >= limits.uncommittedBytes;
}

/** AppendEntries on a follower. New entries are acknowledged when they are durable. */
export function onAppendEntriesCall<C, S>(state: State<C, S>, call: AppendEntriesCall<C>): void {
  noteCall(state, call);
  if (isStale(state, call) || !isValidCall(state, call)) return;
  const { entries } = call;
  joinIfBlank(state);
  const conflict = firstConflict(state, entries);
  if (conflict <= Math.min(state.commitIndex, lastIndex(entries))) {
    state.drop(call.from, 'contradiction');
    return;
  }
  followLeader(state, call.from, call.term);
  state.leaderRound = Math.max(state.leaderRound, call.round);
  const startsOver = refusesLeader(state, call);
  if (startsOver || conflict <= entries.prevPosition.index) {
    const older = state.refusalDue !== null && state.refusalDue.round > call.round;
    const prevPosition = startsOver ? origin : entries.prevPosition;
    if (!older) state.refusalDue = { round: call.round, prevPosition };
    return;
  }
  followTried(state, call);
  if (conflict <= lastIndex(entries)) appendNewEntries(state, entries, conflict - 1);
  // The call confirms the log only up to its own last entry, so commit no further (Figure 2).
  // Entries after it in the log may be of another leader.
  const established = lastIndex(entries);
  // The reply can't name a compacted entry. Those are committed, so they all match.
  state.matchedIndex = Math.max(state.matchedIndex, established, state.log.base.index);
  state.commitIndex = Math.max(state.commitIndex, Math.min(call.commitIndex, established));
  if (entries.length === 0 || state.durableIndex >= established) state.acknowledgeDue = true;
  noteProgress(state, call);
}

/** Drops a call of an older term, and schedules a refusal with the newer term (Figure 2). */
function isStale<C, S>(state: State<C, S>, call: AppendEntriesCall<C>): boolean {
  if (call.term >= state.currentTerm) return false;
  state.drop(call.from, 'staleTerm');
  if (state.termUpdatesDue.has(call.from) || state.termUpdatesDue.size < maxStaleLeaders) {
    state.termUpdatesDue.add(call.from);
    state.repliesDue = true;
  }
  return true;
}

/** Rejects malformed entries and a second leader in one term, before any effect. */
function isValidCall<C, S>(state: State<C, S>, call: AppendEntriesCall<C>): boolean {
  const { entries, from, term } = call;
  const sound =
    areWellFormed(entries) &&
    entries.length <= maxEntriesPerMessage &&
    lastTerm(entries) <= term &&
    state.log.canMeasure(entries);
  if (sound && !isSecondLeader(state, from, term)) return true;
  state.drop(from, sound ? 'contradiction' : 'invalid');
  return false;
}

/**
 * The first index, `prevPosition` included, where this log lacks the entry of the call or has one
 * of another term. Past the last index of the call if all entries match. Compacted entries are
 * committed, so they match. Compares runs of terms, not single entries.
 *
 * A conflict at `prevPosition` fails the consistency check, so the caller refuses the call
 * (Figure 2). A conflict at or below the commit index contradicts Leader Completeness (§5.4), so
 * the caller drops the message.
 */
function firstConflict<C, S>(state: State<C, S>, entries: LogEntries<C>): LogIndex {
  const { log } = state;
  const { terms } = entries;
  const end = Math.min(lastIndex(entries), log.lastIndex);
  // A compacted entry can't have a later term than the last compacted one.
  if (end < log.base.index && lastTerm(entries) > log.base.term) return end;
  let index = Math.max(entries.prevPosition.index, log.base.index);
  let { term } = entries.prevPosition;
  let next = 0;
  while (index <= end) {
    for (; next < terms.length && (terms[next] as TermRun).index <= index; next += 1) {
      ({ term } = terms[next] as TermRun);
    }
    if (log.termAt(index) !== term) return index;
    const here = next < terms.length ? (terms[next] as TermRun).index : end + 1;
    index = Math.min(here, log.runAfter(index));
  }
  return Math.max(end + 1, entries.prevPosition.index);
}

/**
 * Replaces the log after `keep`, the last index that matches the leader's log, with the rest of the
 * call's entries (Figure 2).
 */
function appendNewEntries<C, S>(state: State<C, S>, entries: LogEntries<C>, keep: LogIndex): void {
  if (keep < state.log.lastIndex) {
    ensure(keep >= state.commitIndex, () => `committed entries after index ${keep} would be cut`);
    state.cutAfter(keep);
  }
  state.log.appendEntries(entries, keep - entries.prevPosition.index);
  if (state.members !== state.log.latestConfig) state.refreshPeers();
}

/** AppendEntries replies on the leader. */
export function onAppendEntriesReply<C, S>(state: State<C, S>, reply: AppendEntriesReply): void {
  const peer = state.peer(reply.from);
  if (peer === undefined) {
    state.drop(reply.from, 'notMember');
    return;
  }
  if (reply.term > state.currentTerm) {
    becomeFollower(state, reply.term, null);
    return;
  }
  if (state.role !== 'leader' || reply.term < state.currentTerm) {
    noteLateReply(state, peer, reply);
    state.drop(reply.from, 'staleTerm');
    return;
  }
  if (reply.round > state.round || !isValidReply(state, reply)) {
    state.drop(reply.from, 'invalid');
    return;
  }
  if (reply.round <= peer.answerFloor) {
    state.drop(reply.from, 'staleRound');
    return;
  }
  if (isOfEmptiedVoter(state, reply)) {
    peer.match = 0;
    peer.awaited = null;
    peer.probing = true;
    state.drop(reply.from, 'emptied');
    return;
  }
  const isNew = reply.round > peer.refusalFloor;
  const isJoining = isOfJoiningNode(state, reply) && !peer.snapshotUnderway;
  if (hasRestarted(peer, reply)) {
    // Trust only this reply: all earlier ones describe the log before the restart.
    peer.match = 0;
    peer.awaited = null;
    const next = isJoining ? peer.next : Math.min(peer.next, reply.lastPosition.index + 1);
    peer.goBack(next, state.round);
    peer.answerFloor = state.round;
  }
  peer.unanswered = 0;
  peer.generation = reply.generation;
  peer.priority = reply.priority ?? 1;
  peer.ackRound = Math.max(peer.ackRound, reply.round);
  if (!reply.refused) onAcknowledged(state, peer, reply.lastPosition.index, isNew);
  else if (!isNew) state.drop(reply.from, 'staleRound');
  else if (isJoining) requestAdmission(state, peer);
  else onRefused(state, peer, reply.lastPosition);
  for (const each of state.peers) if (each.admissionRound !== null) admitIfConfirmed(state, each);
}

/** Rule 3 of `own-data.ts`. Confirms the leadership as for a read. */
function requestAdmission<C, S>(state: State<C, S>, peer: Peer): void {
  if (peer.admissionRound !== null) return;
  peer.admissionRound = state.round + 1;
  peer.probing = true;
  if (quorumRound(state) <= state.round) heartbeat(state);
}

function admitIfConfirmed<C, S>(state: State<C, S>, peer: Peer): void {
  if (quorumRound(state) < (peer.admissionRound ?? 0)) return;
  peer.admissionRound = null;
  onRefused(state, peer, origin);
}

/** A leader has stepped down. If a quorum answers after all, it was only slow. */
function noteLateReply<C, S>(state: State<C, S>, peer: Peer, reply: AppendEntriesReply): void {
  if (state.role === 'leader' || reply.term !== state.patience.overdue?.term) return;
  if (reply.round <= Math.max(peer.ackRound, state.lastQuorumRound)) return;
  peer.ackRound = reply.round;
  if (quorumRound(state) <= state.lastQuorumRound) return;
  noteSign(state, state.log.bytesBetween(state.commitIndex, state.log.lastIndex));
}

/** A follower can only acknowledge an entry that the leader has. */
function isValidReply<C, S>(state: State<C, S>, reply: AppendEntriesReply): boolean {
  const { lastPosition, refused } = reply;
  if (refused || lastPosition.index <= state.log.base.index) return true;
  return state.log.contains(lastPosition);
}

/**
 * True if the follower has restarted and may have lost acknowledged entries. Its generation shows a
 * restart. A node with a new or restored disk may repeat a generation. Then it refuses a new call,
 * with a last position below `match`.
 */
function hasRestarted(peer: Peer, reply: AppendEntriesReply): boolean {
  if (peer.generation !== reply.generation) return peer.generation !== null;
  return reply.refused && reply.round > peer.ackRound && reply.lastPosition.index < peer.match;
}

function onAcknowledged<C, S>(
  state: State<C, S>,
  peer: Peer,
  index: LogIndex,
  isNew: boolean,
): void {
  peer.match = Math.max(peer.match, index);
  peer.awaited ??= state.commitIndex;
  peer.next = Math.max(peer.next, peer.match + 1);
  if (isNew) peer.probing = false;
  if (peer.match >= state.log.base.index) peer.snapshotUnderway = peer.snapshotDue = false;
  if (peer.match >= state.commitIndex) peer.compactionsLeft = peer.retainedLag = 0;
  if (!peer.probing && peer.next <= state.log.lastIndex) state.callsDue = true;
  // Entries that are committed already can't advance the commit index, unless the members have
  // changed.
  if (Math.max(peer.match, state.log.latestConfigIndex) > state.commitIndex) advanceCommit(state);
}

/**
 * Moves the peer's `next` back after a refusal, to look for the last entry that both logs share
 * (§5.3). The follower's hint and `lastNotAfter` each skip a whole conflicting term. If the two
 * positions have the same term, the logs match up to the lower position (Log Matching), so the
 * leader stops probing and sends entries.
 */
function onRefused<C, S>(state: State<C, S>, peer: Peer, hint: LogPosition): void {
  const { log } = state;
  const common = log.lastNotAfter(hint);
  const next = Math.max(peer.match, common.index) + 1;
  const isRepeated = peer.probing && next === peer.next;
  peer.goBack(next, state.round);
  if (next <= log.base.index) {
    // Wait for the next heartbeat: a snapshot is needed first.
    peer.probing = true;
    if (!peer.snapshotUnderway) peer.snapshotDue = true;
    return;
  }
  peer.probing = common.term !== hint.term;
  if (isRepeated && peer.probing) return;
  peer.callDue = state.callsDue = true;
}
