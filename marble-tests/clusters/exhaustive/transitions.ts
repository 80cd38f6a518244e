/** The rules (T): what one input may change in the term, the vote and the log of a node. */
import type { ClusterConfig, Input, LogPosition, NodeId } from '../../../lib/index.js';
import { positionedEntries } from '../../../lib/index.js';
import { isQuorum } from './quorums.js';
import type { View } from './view.js';
import { termAt } from './view.js';

type AnyInput = Input<string, string>;

/** The first rule that this step breaks, or null. */
export function brokenTransition(before: View, input: AnyInput, after: View): string | null {
  if (after.term < before.term) return 'lowers its term';
  if (after.commitIndex < before.commitIndex) return 'lowers its commit index';
  return (
    brokenVote(before, input, after) ??
    (after.role === 'leader' ? brokenChange(before, after) : brokenLog(before, input, after))
  );
}

/** The first index whose entry the step has removed or replaced, or null. */
export function firstRemovedIndex(before: View, after: View): number | null {
  for (let index = after.base.index; index <= before.last.index; index += 1) {
    if (termAt(before, index) !== termAt(after, index)) return index;
  }
  return null;
}

/** A node has one vote per term (§5.2), for a log that is not older than its own (§5.4.1). */
function brokenVote(before: View, input: AnyInput, after: View): string | null {
  const earlier = after.term === before.term ? before.votedFor : null;
  if (after.votedFor === earlier) return null;
  if (earlier !== null) return 'changes its vote within a term';
  if (after.votedFor === after.id) return null;
  const call = input.type === 'received' ? input.message : null;
  // A node that has caught up gives the vote of this term to its leader.
  if (before.isNew && call?.type === 'appendEntriesCall' && call.from === after.votedFor)
    return null;
  if (call?.type !== 'requestVoteCall' || call.term !== after.term) {
    return 'votes without a request of this term';
  }
  const { term, index } = call.lastPosition;
  const isOlder = term === before.last.term ? index < before.last.index : term < before.last.term;
  return isOlder ? 'votes for a candidate with an older log' : null;
}

/** Only the leader of the current term changes a follower's log and commit index (§5.3, §7). */
function brokenLog(before: View, input: AnyInput, after: View): string | null {
  const { positions, commitIndex } = offerOf(input, before.term);
  if (after.commitIndex > Math.max(before.commitIndex, commitIndex)) {
    return 'commits an entry that its leader has not committed';
  }
  const removed = firstRemovedIndex(before, after);
  if (removed === null && after.last.index === before.last.index) return null;
  // A blank node drops the configuration that it has written itself.
  if (before.term === 0 && after.last.index === 0) return null;
  const isOffered = (at: number): boolean =>
    positions.some(({ index, term }) => index === at && term === termAt(after, at));
  if (!isOffered(after.last.index)) return 'ends its log with an entry that no leader has sent';
  if (removed === null) return null;
  if (removed <= before.commitIndex) return 'removes a committed entry';
  return isOffered(removed) ? null : 'removes an entry that conflicts with none';
}

/** The entries that a leader of at least this term sends, and how many of them are committed. */
function offerOf(input: AnyInput, term: number): { positions: LogPosition[]; commitIndex: number } {
  if (input.type === 'snapshotReceived' && input.term >= term) {
    const { position } = input.snapshot;
    return { positions: [position], commitIndex: position.index };
  }
  const call = input.type === 'received' ? input.message : null;
  if (call?.type !== 'appendEntriesCall' || call.term < term) {
    return { positions: [], commitIndex: 0 };
  }
  const { entries } = call;
  return {
    positions: [...positionedEntries(entries)].map(({ position }) => position),
    commitIndex: Math.min(call.commitIndex, entries.prevPosition.index + entries.length),
  };
}

/**
 * A leader appends a configuration only after it has committed the previous one and an entry of its
 * term. Each quorum of the one must overlap with each quorum of the other (§6, thesis §4.1).
 */
function brokenChange(before: View, after: View): string | null {
  const [previous, next] = after.configs.slice(-2);
  if (previous === undefined || next === undefined || next.index <= before.last.index) return null;
  if (previous.index > after.commitIndex || termAt(after, after.commitIndex) !== after.term) {
    return 'changes the members while an earlier change may be uncommitted';
  }
  return haveDisjointQuorums(previous.config, next.config) ? 'skips the joint consensus' : null;
}

function haveDisjointQuorums(one: ClusterConfig, other: ClusterConfig): boolean {
  const subsets = [...new Set([...one.voters, ...one.newVoters])].reduce<NodeId[][]>(
    (sets, id) => sets.flatMap((set) => [set, [...set, id]]),
    [[]],
  );
  return subsets.some(
    (set) => isQuorum(one, (id) => set.includes(id)) && isQuorum(other, (id) => !set.includes(id)),
  );
}
