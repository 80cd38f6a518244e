/**
 * Log compaction (§7): snapshots taken by this node, and snapshots installed by a leader. Only a
 * durable snapshot lets the node compact its log, restore the state, or acknowledge it. After the
 * node's own snapshot, the log keeps the newest entries that the snapshot covers, until a restart.
 */
import { raiseTermToLimit, followLeader, isSecondLeader } from './election.js';
import { joinIfBlank } from './own-data.js';
import type { LogIndex, LogPosition, NodeId, Term } from './position.js';
import { isSafePosition } from './position.js';
import type { Snapshot } from './snapshot.js';
import type { DueSnapshot, State } from './state.js';

/**
 * The limit for the index of a snapshot: the log after it must stay within the safe integers.
 */
const indexesEnd = 2 ** 52;

/**
 * A leader keeps entries for a follower during this many compactions. A compaction does not count
 * if the follower's lag has shrunk since the previous one.
 */
export const maxRetainingCompactions = 4;

/**
 * Schedules the write of a snapshot from this node's state machine (§7). Drops the snapshot if it
 * is not newer than the last one, covers unapplied entries, or another one is being written.
 */
export function onSnapshotTaken<C, S>(
  state: State<C, S>,
  index: LogIndex,
  data: S,
  trailing: DueSnapshot<S>['trailing'],
): void {
  const { log } = state;
  const underway = state.snapshotDue !== null || state.writes.some((each) => each.snapshot);
  if (underway || index <= (state.snapshot?.position.index ?? 0)) {
    state.drop(null, 'obsolete');
    return;
  }
  if (!(index <= state.appliedIndex)) {
    state.drop(null, 'invalid');
    return;
  }
  const snapshot = { position: log.positionAt(index), config: log.configAt(index), data };
  state.snapshotDue = { snapshot, installed: false, trailing };
}

/**
 * Installs a leader's snapshot. The entries after it stay only if the log contains the snapshot's
 * position. Otherwise the log does not match the leader's, and is emptied (§7).
 */
export function onSnapshotReceived<C, S>(
  state: State<C, S>,
  from: NodeId,
  term: Term,
  snapshot: Snapshot<S>,
): void {
  const isSafe = isSafePosition(snapshot.position) && snapshot.position.index < indexesEnd;
  if (!Number.isSafeInteger(term) || !isSafe) {
    state.drop(from, 'invalid');
    return;
  }
  if (term > state.termLimit) {
    joinIfBlank(state);
    raiseTermToLimit(state, from);
    return;
  }
  if (term < state.currentTerm) {
    state.drop(from, 'staleTerm');
    return;
  }
  if (snapshot.position.term > term) {
    state.drop(from, 'invalid');
    return;
  }
  if (isSecondLeader(state, from, term) || contradictsCommitted(state, snapshot.position)) {
    state.drop(from, 'contradiction');
    return;
  }
  joinIfBlank(state);
  followLeader(state, from, term);
  if (state.own.copy !== null) state.own.copy.isAdmitted = true;
  state.acknowledgeDue = true;
  const { position } = snapshot;
  if (position.index <= state.commitIndex) {
    state.drop(from, 'obsolete');
    return;
  }
  install(state, snapshot);
  state.commitIndex = position.index;
  state.matchedIndex = Math.max(state.matchedIndex, position.index);
}

/** Compares a position with the nearest committed entry. Terms never decrease along a log. */
function contradictsCommitted<C, S>(state: State<C, S>, { index, term }: LogPosition): boolean {
  const { log, commitIndex } = state;
  const own = log.positionAt(Math.max(log.base.index, Math.min(index, commitIndex)));
  return (index <= own.index && term > own.term) || (index >= own.index && term < own.term);
}

function install<C, S>(state: State<C, S>, snapshot: Snapshot<S>): void {
  const { log } = state;
  const { position, config } = snapshot;
  state.snapshotDue = { snapshot, installed: true };
  if (log.contains(position)) {
    log.compact(position.index);
  } else {
    log.reset(position, config);
    state.cutDue = true;
    state.durableIndex = state.acknowledgedIndex = 0;
    for (const write of state.writes) write.lastIndex = 0;
  }
  state.issuedIndex = state.cutDue ? position.index : Math.max(state.issuedIndex, position.index);
  if (state.members !== log.latestConfig) state.refreshPeers();
}

/** Compacts the log, or restores an installed snapshot. `skipped`: see `StorageInput`. */
export function onSnapshotDurable<C, S>(
  state: State<C, S>,
  due: DueSnapshot<S>,
  skipped?: LogIndex,
): void {
  const { snapshot, installed } = due;
  const { index } = snapshot.position;
  if (index < state.log.base.index || (index === skipped && !installed)) return;
  if (!installed) compactKeepingTail(state, due);
  if (installed) state.restoreDue = snapshot;
  if (installed) state.tried.initialDigest = undefined;
  state.snapshot = snapshot;
  probeLaggingPeers(state);
}

/**
 * Keeps the last entries, so that a follower that is only a little behind needs no snapshot. A
 * leader also keeps the entries after a snapshot that it has sent. Without them, a follower whose
 * transfer is slow would need one snapshot after the other.
 */
function compactKeepingTail<C, S>(
  state: State<C, S>,
  { snapshot, trailing }: DueSnapshot<S>,
): void {
  const { log, limits } = state;
  const { index } = snapshot.position;
  const raised = (limit: number, wanted = 0): number =>
    wanted > limit ? Math.floor(wanted) : limit;
  let from = log.trailFrom(
    index,
    raised(limits.trailingEntries, trailing?.entries),
    raised(limits.trailingBytes, trailing?.bytes),
  );
  for (const peer of state.role === 'leader' ? state.peers : []) {
    const peerIndex = Math.min(index, Math.max(peer.sentSnapshotIndex, peer.match));
    const bytes = state.estimatesSizes ? 0 : log.bytesBetween(peerIndex, index);
    const lag = index - peerIndex + bytes;
    const isShrinking = lag < peer.retainedLag;
    const isRetained = isShrinking || peer.compactionsLeft > 0;
    peer.retainedLag = isRetained ? lag : 0;
    if (!isRetained) continue;
    if (!isShrinking) peer.compactionsLeft -= 1;
    from = Math.min(from, peerIndex);
  }
  if (from > log.base.index) log.compact(from);
}

/**
 * Peers may need entries that are compacted now. Compare the logs again: they may need the
 * snapshot.
 */
function probeLaggingPeers<C, S>(state: State<C, S>): void {
  if (state.role !== 'leader') return;
  for (const peer of state.peers) {
    if (peer.next > state.log.base.index || peer.probing) continue;
    peer.probing = peer.callDue = state.callsDue = true;
  }
}

/** The transfer has ended. The reply to the next heartbeat shows whether the snapshot arrived. */
export function onSnapshotSent<C, S>(state: State<C, S>, to: NodeId): void {
  const peer = state.peer(to);
  if (peer === undefined || !peer.snapshotUnderway) return;
  peer.snapshotUnderway = false;
  peer.refusalFloor = state.round;
}
