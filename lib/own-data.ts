/**
 * A node counts in a quorum only with the data that it has acknowledged. These rules apply to a
 * node with a storage, that is with `recovered`.
 *
 * 1. **Each voter has saved something.** The first leader needs the votes of all voters, and a
 *    later voter has been a learner. So an empty voter in a cluster that has begun has lost data.
 * 2. **A node that begins without a log joins first.** It neither votes nor campaigns until it has
 *    all that was committed when the leader began to send it entries. Until then its log may lack
 *    what an earlier node with its id has acknowledged, and may end in an old configuration.
 * 3. **A leader sends no entries to a joining voter**, and does not count its answers. The other
 *    voters must first commit its demotion, which a deposed leader can't achieve. For a joining
 *    learner, a quorum must confirm the leader, because a later one may have promoted that node.
 * 4. **A copied storage joins too**, because it may be older than the original. Its votes are
 *    marked, and count only if all voters agree. Each voter with newer data has then checked the
 *    candidate. A copy follows the leader that it has voted for as a voter.
 * 5. **A seed is a copy** until its log has an entry of the new cluster. A voter that was seeded
 *    again looks the same. A voter that shows another seed, or none, has no newer data, so the
 *    others begin without it.
 */
import type { Waiting } from './action.js';
import { isVoter, uniqueNodes } from './cluster-config.js';
import {
  hasOnlySeed,
  isOfOtherCluster,
  isSoleVoter,
  otherCluster,
  sendExclusion,
  setClusterId,
} from './cluster-id.js';
import { ConfigError, neverPriority } from './config.js';
import type {
  AppendEntriesCall,
  AppendEntriesReply,
  Message,
  PreVoteReply,
  RequestVoteReply,
} from './message.js';
import type { LogIndex, LogPosition, NodeId, Term } from './position.js';
import { hasBegun, isBlank, joiningVote } from './stages.js';
import type { State } from './state.js';

/** Plain data, because a `Recorder` writes it as JSON. */
export interface OwnData {
  /** The node has a storage, so the rules apply. */
  readonly isStored: boolean;
  /** See `RaftConfig`. */
  readonly rejoins: boolean;
  readonly hasOwnHistory: boolean;
  clusterId: number | undefined;
  /** The nodes that have shown another `clusterId`. */
  strangers: { readonly id: NodeId; readonly hasData: boolean }[];
  /** Null unless the storage is a copy. */
  copy: Copy | null;
  /** The voters whose latest vote or pre-vote was that of a copy. */
  copies: NodeId[];
  /** The voters that have asked for a pre-vote in this run, while this node needs all votes. */
  running: NodeId[];
  /** The commit index in the first call of this term whose entries the node could take. */
  awaited: { readonly term: Term; readonly index: LogIndex } | null;
}

interface Copy {
  readonly isSeed: boolean;
  /** The last term in which this run has granted a vote, or 0. */
  votedTerm: Term;
  /** The candidate of that vote has called as the leader. */
  isConfirmed: boolean;
  /** A leader has begun to send its log from the start. */
  isAdmitted: boolean;
}

/** A node reports what it waits for after this many election timeouts. */
const waitingTimeouts = 3;

/** Rules 4 and 5. Call it when the log is recovered. */
export function copyOf<C, S>(state: State<C, S>, isCopy = false): Copy | null {
  const isSeed = hasOnlySeed(state);
  if (!state.own.isStored || isBlank(state) || !(isCopy || isSeed)) return null;
  return { isSeed, votedTerm: 0, isConfirmed: false, isAdmitted: false };
}

function otherVoters<C, S>({ id, log }: State<C, S>): NodeId[] {
  return uniqueNodes({ ...log.latestConfig, nonVoters: [] }).filter((each) => each !== id);
}

/** Rules 2 and 4. */
export function isJoining<C, S>({ votedFor, own: { copy } }: State<C, S>): boolean {
  return votedFor === joiningVote || copy?.isConfirmed === false;
}

/** True if an election of this node needs all voters: it is the first one, or this is a copy. */
export function needsAllVotes<C, S>(state: State<C, S>): boolean {
  return state.own.isStored && (!hasBegun(state) || state.own.copy !== null);
}

/** True if an election that needs all voters can do without this one: see rule 5. */
export function isLeftOut<C, S>({ own }: State<C, S>, id: NodeId): boolean {
  return own.copy?.isSeed === true && own.strangers.some((each) => each.id === id);
}

/** True if the node may vote for a candidate whose log ends at this position (§5.4.1). */
export function mayVoteFor<C, S>(state: State<C, S>, last: LogPosition): boolean {
  if (!state.isUpToDate(last)) return false;
  return !state.own.isStored || (state.votedFor !== joiningVote && !isSoleVoter(state));
}

/**
 * Applies the rules to a message, and returns whether the node handles it further. Throws a
 * ConfigError if the node has lost its data, or belongs to another cluster.
 */
export function admits<C, S>(state: State<C, S>, message: Message<C>): boolean {
  if (message.type === 'preVoteReply' || message.type === 'requestVoteReply')
    noteVoter(state, message);
  if (!state.own.isStored) return true;
  if (isOfOtherCluster(state, message)) return false;
  if (message.type === 'preVoteCall' && needsAllVotes(state)) noteRunning(state, message.from);
  if (message.type === 'exclusionNotice' && message.reason === 'emptied') {
    if (awaitsAdmission(state)) endUnlessRejoining(state, message.from);
  } else if (isBlank(state)) {
    return admitsWhileBlank(state, message);
  }
  return true;
}

/** Rule 1. Only a first election gives such a node a term without making it join. */
function admitsWhileBlank<C, S>(state: State<C, S>, message: Message<C>): boolean {
  const { type, from } = message;
  const isFar = message.term > state.termLimit;
  if (type === 'appendEntriesCall' && isFar) joinIfBlank(state);
  if (type === 'appendEntriesCall' || (type === 'preVoteReply' && !isFar)) return true;
  if (type === 'removalNotice' && state.peer(from) !== undefined) {
    throw otherCluster(state, `${from} leads a cluster without it`);
  }
  const hasLog = type === 'preVoteCall' || type === 'requestVoteCall' || type === 'exclusionNotice';
  if (hasLog && message.lastPosition.term === 0) return true;
  if (hasLog && state.peer(from) !== undefined) {
    endUnlessRejoining(state, from);
    joinIfBlank(state);
  }
  state.drop(from, 'obsolete');
  return false;
}

function endUnlessRejoining<C, S>({ id, own }: State<C, S>, from: NodeId): void {
  if (own.rejoins) return;
  const ofCopy = own.copy?.isSeed ? 'has only the seed' : 'is a copy, which may be out of date';
  const fault = own.copy === null ? 'is empty' : ofCopy;
  const text =
    `${id} is a voter in the cluster of ${from}, but its storage ${fault}. If ${id} runs twice, ` +
    'leave this one stopped. Otherwise let the leader call ' +
    `changeConfig(toDemoted(config, '${id}')), start ${id} again, and make it a voter with ` +
    'toJointConsensus. If a majority of the voters has lost its data, see seedStore';
  throw new ConfigError('recovered', text);
}

/** Rule 2. Call it before the node takes a term from a leader. */
export function joinIfBlank<C, S>(state: State<C, S>): void {
  if (!isBlank(state)) return;
  state.votedFor = joiningVote;
  state.hardStateDue = true;
  state.preVoting = state.campaignDue = false;
  state.own.clusterId = undefined;
  state.own.copy = null;
  if (state.log.lastIndex === 0) return;
  // The first entry of the cluster may list other voters than `initialVoters`.
  state.cutAfter(0);
  state.cutDue = true;
  state.refreshPeers();
}

/** Rule 3. True if the node takes only entries from the start of the log, or a snapshot. */
export function awaitsAdmission<C, S>(state: State<C, S>): boolean {
  return isJoining(state) && (state.log.lastIndex === 0 || state.own.copy?.isAdmitted === false);
}

/** Called for each call of the leader. True if the node must refuse it, with the origin as hint. */
export function refusesLeader<C, S>(state: State<C, S>, call: AppendEntriesCall<C>): boolean {
  const { own } = state;
  if (call.clusterId !== undefined && own.isStored) setClusterId(state, call.clusterId);
  if (own.copy === null) return false;
  own.copy.isConfirmed ||= own.copy.votedTerm === call.term && state.votedFor === call.from;
  own.copy.isAdmitted ||= call.entries.prevPosition.index === 0;
  return isJoining(state) && !own.copy.isAdmitted;
}

/**
 * Ends the joining when the log has an entry of the leader's term, and so all earlier committed
 * ones (§5.4), and reaches the awaited index.
 */
export function noteProgress<C, S>(state: State<C, S>, call: AppendEntriesCall<C>): void {
  const { own, currentTerm: term, matchedIndex } = state;
  if (own.copy === null && state.votedFor !== joiningVote) return;
  if (own.awaited?.term !== term) own.awaited = { term, index: call.commitIndex };
  if (matchedIndex < own.awaited.index || state.log.termAt(matchedIndex) !== term) return;
  // An earlier node with this id may have voted in this term.
  if (state.votedFor === null || state.votedFor === joiningVote) state.votedFor = call.from;
  own.copy = own.awaited = null;
  state.hardStateDue = true;
}

function noteRunning<C, S>(state: State<C, S>, id: NodeId): void {
  const { running } = state.own;
  if (state.peer(id) !== undefined && !running.includes(id)) running.push(id);
}

/** Rule 4 on a candidate. */
function noteVoter<C, S>(
  state: State<C, S>,
  { from, isCopy }: PreVoteReply | RequestVoteReply,
): void {
  const { own } = state;
  own.copies = own.copies.filter((id) => id !== from && state.peer(id) !== undefined);
  if (isCopy) own.copies.push(from);
}

/** A joining node can't lead, which also tells its leader that it joins. */
export function reportedPriority<C, S>(state: State<C, S>): number {
  if (isJoining(state)) return neverPriority;
  // A voter of `clusterProposed` has no log before the first call.
  const hasOnlyVoted = state.own.isStored && state.log.lastIndex === 0;
  return hasOnlyVoted ? Math.max(state.priority, 0) : state.priority;
}

/** True if the reply is from a node that waits for the start of the log, or for a snapshot. */
export function isOfJoiningNode<C, S>({ own }: State<C, S>, reply: AppendEntriesReply): boolean {
  const { refused, lastPosition, priority } = reply;
  return refused && lastPosition.index === 0 && priority === neverPriority && own.isStored;
}

/** Rule 3 on the leader. True if the reply is from a voter that has lost its data. */
export function isOfEmptiedVoter<C, S>(state: State<C, S>, reply: AppendEntriesReply): boolean {
  if (!isOfJoiningNode(state, reply)) return false;
  const { from } = reply;
  const { own, log, commitIndex } = state;
  const votes = isVoter(log.latestConfig, from);
  if (!votes && !isVoter(log.configAt(commitIndex), from)) return false;
  if (votes && !own.rejoins) sendExclusion(state, from, 'emptied');
  return true;
}

/** What keeps a node without a leader from an election, if it is one of these rules. */
export function waitingOf<C, S>(state: State<C, S>): Waiting | null {
  const { id, own, preVotes, votes } = state;
  if (!own.isStored || state.timeoutsWithoutLeader < waitingTimeouts) return null;
  if (state.role === 'leader' || state.leaderAlive || state.removedAt !== null) return null;
  if (state.votedFor === joiningVote) return { id, reason: 'joining', nodes: [] };
  if (state.log.lastIndex === 0) return { id, reason: 'notAdded', nodes: [] };
  if (!needsAllVotes(state) || !state.isVoter) return null;
  const granted = state.role === 'candidate' ? votes : preVotes;
  const nodes = otherVoters(state).filter(
    (each) => !granted.has(each) && !own.running.includes(each) && !isLeftOut(state, each),
  );
  const reason = own.copy?.isSeed === false ? 'copy' : 'founding';
  return nodes.length === 0 ? null : { id, reason, nodes };
}
