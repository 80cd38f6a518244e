/**
 * Keeps the logs of different clusters apart. Raft compares entries by term and index, and every
 * cluster begins with the same ones. So each message carries a digest of how the sender's cluster
 * began, and a node handles no message with another digest.
 *
 * A node without an id accepts any, because its store may not have kept it. A cluster whose log
 * began without an id never gets one, so its messages keep their encoding.
 */
import { isVoter } from './cluster-config.js';
import { ConfigError, neverPriority } from './config.js';
import { hasBegun, isBlank, joiningVote } from './stages.js';
import type { ExclusionNotice, Message } from './message.js';
import type { NodeId } from './position.js';
import { hasQuorum } from './quorum.js';
import type { State } from './state.js';

/** The digest of the voters and that of the seed each have 26 bits. */
const digests = 2 ** 26;

/** A seeded cluster begins this many terms after its source. */
export const seededTerms = 2 ** 20;

/** The least term of a seeded cluster that has an id. */
export const firstSeededTerm = 2 ** 26;

/** The most nodes that are noted, or get a notice in one turn. */
const maxStrangers = 64;

/** A node that misses its leader for a shorter time may only be in an election. */
const leaderlessTimeouts = 3;

/** `seed`: a text that identifies the data with which the cluster begins. */
export function clusterIdOf(voters: readonly NodeId[], seed?: string): number {
  const ofSeed = seed === undefined ? 0 : Math.max(digestOf(seed), 1);
  return ofSeed * digests + digestOf(JSON.stringify([...voters].sort()));
}

/** FNV-1a. */
function digestOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1)
    hash = Math.imul(hash ^ text.charCodeAt(at), 16777619);
  return hash >>> 6;
}

/** True if the cluster was seeded, and no leader of it has reached this node's log. */
export function hasOnlySeed<C, S>({ own, currentTerm, votedFor, log }: State<C, S>): boolean {
  const isSeeded = (own.clusterId ?? 0) >= digests && votedFor !== joiningVote;
  return isSeeded && currentTerm - log.lastTerm >= seededTerms;
}

export function setClusterId<C, S>(state: State<C, S>, clusterId: number | undefined): void {
  if (state.own.clusterId !== clusterId && !isBlank(state)) state.hardStateDue = true;
  state.own.clusterId = clusterId;
}

/** True if the node must not handle the message. Throws a ConfigError if this node differs. */
export function isOfOtherCluster<C, S>(state: State<C, S>, message: Message<C>): boolean {
  const { own } = state;
  const { from, clusterId } = message;
  if (message.type === 'appendEntriesCall' && isSecondLeaderOfSoleVoter(state, message)) {
    throw otherCluster(state, `${from} leads another cluster`);
  }
  if (!differs(state, message)) {
    if (own.strangers.length > 0) own.strangers = own.strangers.filter(({ id }) => id !== from);
    // A founder that sends no id may be unable to decode one.
    const hasOlderPeer =
      clusterId === undefined && !hasBegun(state) && state.peer(from) !== undefined;
    if (hasOlderPeer || state.log.lastIndex === 0) setClusterId(state, clusterId);
    return false;
  }
  state.drop(from, 'otherCluster');
  if (message.type === 'appendEntriesCall') {
    const hasLeader = state.leaderAlive || state.role === 'leader';
    const isLeaderless = !hasLeader && state.timeoutsWithoutLeader >= leaderlessTimeouts;
    if (isLeaderless || !hasBegun(state) || isSoleVoter(state)) {
      throw otherCluster(state, `${from} leads another cluster`);
    }
  } else if (message.type === 'preVoteCall') {
    noteStranger(state, message);
    sendExclusion(state, from, 'otherCluster');
  } else if (message.type === 'exclusionNotice') {
    noteStranger(state, message);
    endIfOutvoted(state, message);
  }
  return true;
}

function differs<C, S>(state: State<C, S>, message: Message<C>): boolean {
  const { clusterId } = state.own;
  const other = message.clusterId;
  if (other === clusterId || state.log.lastIndex === 0) return false;
  if (other === undefined)
    return message.type === 'exclusionNotice' && message.reason !== 'emptied';
  // A node of a seeded cluster has a high term, even if its store has not kept the id.
  if (clusterId === undefined) {
    return other >= digests && hasBegun(state) && state.currentTerm < firstSeededTerm;
  }
  // An empty member may have a later list than the founders, and has no seed.
  return !(isBlank(state) && isToMember(state.id, message));
}

/** True if the sender's cluster has begun, and has this member. */
function isToMember<C>(id: NodeId, message: Message<C>): boolean {
  if (message.type !== 'exclusionNotice') return message.type === 'appendEntriesCall';
  return message.voters.includes(id) && message.lastPosition.term > 0;
}

/** True if this node commits alone, so that the cluster needs no other leader. */
export function isSoleVoter<C, S>(state: State<C, S>): boolean {
  const { voters, newVoters } = state.log.latestConfig;
  if (voters.length > 1 || newVoters.length > 0 || voters[0] !== state.id) return false;
  const hasAll = state.votedFor !== joiningVote && state.isUpToDate(state.log.lastPosition);
  return hasAll && state.priority !== neverPriority;
}

/**
 * No other node can win a term without the vote of a sole voter. This also finds a cluster that
 * began with the same voter, or has no id.
 */
function isSecondLeaderOfSoleVoter<C, S>(state: State<C, S>, { from, term }: Message<C>): boolean {
  const { id, currentTerm, votedFor, leaderId, log } = state;
  if (from === leaderId || term < currentTerm || !isSoleVoter(state) || !hasBegun(state))
    return false;
  // The leader that has made this node the sole voter may still call in its own term.
  return (
    term > currentTerm || leaderId === id || (votedFor === id && !isVoter(log.previousConfig, from))
  );
}

export function sendExclusion<C, S>(
  state: State<C, S>,
  to: NodeId,
  reason: ExclusionNotice['reason'],
): void {
  if (state.exclusionsDue.size < maxStrangers) state.exclusionsDue.set(to, reason);
  state.repliesDue = true;
}

function noteStranger<C, S>(
  { own: { strangers } }: State<C, S>,
  { from: id, lastPosition }: Pick<ExclusionNotice, 'from' | 'lastPosition'>,
): void {
  if (strangers.length >= maxStrangers || strangers.some((each) => each.id === id)) return;
  strangers.push({ id, hasData: lastPosition.term > 0 });
}

/**
 * Ends the node if the other cluster leaves it no quorum. A founder needs all its voters, so it
 * also ends if one of them has data, or if a majority of the nodes disagrees with it.
 */
function endIfOutvoted<C, S>(state: State<C, S>, notice: ExclusionNotice): void {
  // A node without data is no reason for one with data to end.
  const counted = state.own.strangers.filter(({ hasData }) => hasData || !hasBegun(state));
  const strangers = counted.map(({ id }) => id);
  const config = state.log.latestConfig;
  const isOutnumbered = notice.lastPosition.term > 0 || strangers.length > config.voters.length / 2;
  const mayGoOn = hasQuorum(config, (id) => !strangers.includes(id));
  if (mayGoOn && (hasBegun(state) || !isOutnumbered)) return;
  const voters = listOf(notice.voters);
  throw otherCluster(state, `${notice.from} belongs to another one, with the voters ${voters}`);
}

export function otherCluster<C, S>({ id, log, own }: State<C, S>, other: string): ConfigError {
  const steps = own.rejoins
    ? 'with initialVoters: [], and call changeVoters'
    : 'without initialVoters, and make it a learner';
  const voters = listOf(log.latestConfig.voters);
  const text =
    `${id} belongs to a cluster with the voters ${voters}, but ${other}. ` +
    'The two began apart, with other initialVoters, or from other seeds. For a new cluster, ' +
    'give all nodes the same list or seed, and empty storages. To add a node to a cluster that ' +
    `has data, start that node on an empty storage ${steps}`;
  return new ConfigError('initialVoters', text);
}

function listOf(voters: readonly NodeId[]): string {
  return [...voters].sort().join(', ');
}
