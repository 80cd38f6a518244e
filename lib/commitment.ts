/**
 * Commitment (§5.3, §5.4.2), checked after every reply, durable write and membership change; and
 * durability. Votes and acknowledgements wait for the disk, so that a crash can't undo them
 * (Figure 2). A leader may send entries while it writes them (thesis §10.2.1).
 */
import { onSnapshotDurable } from './compaction.js';
import { countVotes } from './election.js';
import { ensure } from './invariant.js';
import { onConfigCommitted } from './membership.js';
import { awaitsAdmission } from './own-data.js';
import { noteWrite } from './patience.js';
import type { LogIndex } from './position.js';
import { quorumValue } from './quorum.js';
import { heartbeat } from './reads.js';
import { endStall } from './stall.js';
import type { State, Write } from './state.js';

/**
 * Raises a leader's commit index to the last entry that a quorum has on disk, but only once that
 * entry is of the leader's own term (Figure 2). A leader counts itself up to its last durable
 * entry, and not at all if it is not a voter (§6).
 */
export function advanceCommit<C, S>(state: State<C, S>): void {
  if (state.role !== 'leader' || state.commitIndex === state.log.lastIndex) return;
  const index = quorumIndex(state);
  if (index <= state.commitIndex || index < state.termStart) return;
  state.commitIndex = index;
  onConfigCommitted(state);
  // No entries follow that could carry the commit index.
  if (state.announceCommits && state.commitIndex === state.log.lastIndex) heartbeat(state);
}

/**
 * The last index that a quorum has on disk. While the latest configuration is uncommitted, a quorum
 * of the previous configuration can also commit the entries before it. Such a quorum still overlaps
 * with every quorum that can elect a leader.
 */
function quorumIndex<C, S>(state: State<C, S>): LogIndex {
  const { log } = state;
  const has = (id: string): LogIndex =>
    id === state.id ? state.durableIndex : (state.peer(id)?.match ?? 0);
  const index = quorumValue(log.latestConfig, has);
  const configIndex = log.latestConfigIndex;
  if (configIndex <= state.commitIndex) return index;
  const before = quorumValue(log.previousConfig, has);
  return Math.max(index, Math.min(before, configIndex - 1));
}

/** The last entry that matches the leader's log and is durable here. */
export function acknowledgedIndex<C, S>(state: State<C, S>): LogIndex {
  return Math.min(state.durableIndex, state.matchedIndex);
}

/** Marks all writes up to `sequence` as durable. Ignores a sequence that was reported before. */
export function onPersisted<C, S>(state: State<C, S>, sequence: number, skipped?: LogIndex): void {
  ensure(sequence <= state.sequence, () => `write ${sequence} was never issued`);
  if (!(sequence > state.persistedSequence)) return;
  state.persistedSequence = sequence;
  noteWrite(state);
  endStall(state);
  const { writes } = state;
  while (writes.length > 0) {
    const write = writes[0] as Write<S>;
    if (write.sequence > sequence) break;
    writes.shift();
    state.durableIndex = Math.max(state.durableIndex, write.lastIndex);
    if (write.snapshot !== null) onSnapshotDurable(state, write.snapshot, skipped);
  }
  countVotes(state);
  if (state.role === 'leader') advanceCommit(state);
  if (state.role === 'follower' && acknowledgedIndex(state) > state.acknowledgedIndex) {
    state.acknowledgeDue ||= !awaitsAdmission(state);
  }
}
