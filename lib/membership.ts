/**
 * Cluster membership changes (§6) by joint consensus. A change of the voters takes two entries,
 * unless it is a demotion. The first lists the old and the new voters. When it is committed, the
 * leader appends the second, which lists only the new ones.
 */
import type { Refusal } from './action.js';
import type { ClusterConfig } from './cluster-config.js';
import {
  clusterOf,
  validateConfig,
  isJointConsensus,
  isMember,
  sameConfig,
  sameIds,
  toFinalConfig,
  uniqueNodes,
} from './cluster-config.js';
import { neverPriority } from './config.js';
import { becomeCandidate, becomeFollower, startPreVote } from './election.js';
import type { RemovalNotice } from './message.js';
import type { LogPosition, NodeId } from './position.js';
import { comparePositions, samePosition } from './position.js';
import type { State } from './state.js';

/** Creates a cluster on a pristine node, which starts an election at once. */
export function onClusterProposed<C, S>(
  state: State<C, S>,
  voters: readonly NodeId[],
): LogPosition | Refusal {
  const config = clusterOf(voters);
  const refusal = refusalOfCluster(state, config);
  if (refusal !== null) return refusal;
  appendConfig(state, { ...config, voters: [...config.voters].sort() });
  state.nameCluster();
  // A pristine node may be a founder that has lost its data. A pre-vote shows that.
  if (state.own.isStored) startPreVote(state);
  else becomeCandidate(state);
  return state.log.lastPosition;
}

function refusalOfCluster<C, S>(state: State<C, S>, config: ClusterConfig): Refusal | null {
  if (!state.isPristine) return 'notPristine';
  if (state.priority === neverPriority) return 'noTarget';
  if (validateConfig(config) !== null || !config.voters.includes(state.id)) return 'invalidConfig';
  return null;
}

/**
 * A membership change on the leader: a joint configuration, a demotion, or a change of the
 * non-voters.
 */
export function onConfigProposed<C, S>(
  state: State<C, S>,
  config: ClusterConfig,
  basedOn?: ClusterConfig,
): LogPosition | Refusal {
  const refusal = refusalOfConfig(state, config, basedOn);
  if (refusal !== null) return refusal;
  appendConfig(state, config);
  state.callsDue = true;
  return state.log.lastPosition;
}

function refusalOfConfig<C, S>(
  state: State<C, S>,
  config: ClusterConfig,
  basedOn: ClusterConfig | undefined,
): Refusal | null {
  const { log } = state;
  const { latestConfig } = log;
  if (state.role !== 'leader') return 'notLeader';
  if (state.transfer !== null) return 'transferring';
  // Otherwise an uncommitted change of an earlier term could overlap with this one (thesis §4.1,
  // and the correction of 2015).
  if (state.commitIndex < state.termStart) return 'notReady';
  if (isJointConsensus(latestConfig) || log.latestConfigIndex > state.commitIndex) {
    return 'changeInProgress';
  }
  if (basedOn !== undefined && !sameConfig(basedOn, latestConfig)) return 'staleConfig';
  if (validateConfig(config) !== null || !isValidChange(latestConfig, config))
    return 'invalidConfig';
  const { isStored } = state.own;
  if (isStored && basedOn === undefined && losesLearner(latestConfig, config)) return 'staleConfig';
  if (isStored && config.newVoters.some((id) => !isMember(latestConfig, id))) return 'notLearner';
  const voters = isJointConsensus(config) ? config.newVoters : config.voters;
  if (voters.every((id) => state.peer(id)?.priority === neverPriority)) return 'noTarget';
  const promoted = latestConfig.nonVoters.filter((id) => config.newVoters.includes(id));
  // A node that has acknowledged nothing may not even be running, however short the log is.
  const least = Math.max(1, log.lastIndex - state.limits.promotionLag);
  const isBehind = (id: NodeId): boolean => {
    const { match = 0, awaited = null } = state.peer(id) ?? {};
    // Before these entries, the learner may still be joining, and could not vote.
    return match < least || (isStored && match < Math.max(awaited ?? 0, state.termStart));
  };
  return promoted.some(isBehind) ? 'notCaughtUp' : null;
}

/**
 * True if a change drops a learner while it changes the voters or adds another learner. A change
 * that was built before that learner was added looks like this.
 */
function losesLearner(from: ClusterConfig, to: ClusterConfig): boolean {
  if (from.nonVoters.every((id) => isMember(to, id))) return false;
  return isJointConsensus(to) || to.nonVoters.some((id) => !from.nonVoters.includes(id));
}

/** True if `to` is a demotion, or keeps the `voters` and has other new voters or non-voters. */
function isValidChange(from: ClusterConfig, to: ClusterConfig): boolean {
  if (!sameIds(from.voters, to.voters)) return isDemotion(from, to);
  if (isJointConsensus(to)) return !sameIds(to.voters, to.newVoters);
  return !sameIds(from.nonVoters, to.nonVoters);
}

/**
 * True if exactly one voter becomes a non-voter. That needs no joint consensus, because a quorum
 * before the change and a quorum after it always share a voter (thesis §4.1).
 */
function isDemotion(from: ClusterConfig, to: ClusterConfig): boolean {
  const remaining = from.voters.filter((id) => !to.nonVoters.includes(id));
  const demotesOne = remaining.length === from.voters.length - 1;
  return demotesOne && sameIds(remaining, to.voters) && !isJointConsensus(to);
}

/** Appends a configuration and updates the peers at once, without waiting for its commit (§6). */
function appendConfig<C, S>(state: State<C, S>, config: ClusterConfig): void {
  state.log.appendConfig({
    voters: [...config.voters],
    newVoters: [...config.newVoters],
    nonVoters: [...config.nonVoters],
  });
  state.refreshPeers();
}

/**
 * Called when the latest configuration may be committed. After a joint one, appends the final one,
 * C_new (§6). After a final one, sends removal notices. If that one has removed the leader, the
 * leader sends the commit index and then steps down.
 */
export function onConfigCommitted<C, S>(state: State<C, S>): void {
  const { log } = state;
  const { latestConfig, latestConfigIndex } = log;
  if (state.commitIndex < latestConfigIndex || state.handledConfigIndex >= latestConfigIndex)
    return;
  if (isJointConsensus(latestConfig)) {
    appendConfig(state, toFinalConfig(latestConfig));
    state.callsDue = true;
    return;
  }
  state.handledConfigIndex = latestConfigIndex;
  const position = log.positionAt(latestConfigIndex);
  state.repliesDue = true;
  for (const id of uniqueNodes(log.previousConfig)) {
    if (id !== state.id && !isMember(latestConfig, id)) state.noticesDue.set(id, position);
  }
  if (state.isVoter) return;
  state.steppingDown = true;
  state.callsDue = true;
  for (const peer of state.peers) peer.callDue = true;
}

/**
 * A committed configuration has removed this node, so it stops starting elections until it gets a
 * newer configuration. Ignored if its log has a newer one already.
 */
export function onRemovalNotice<C, S>(state: State<C, S>, notice: RemovalNotice): void {
  const { log } = state;
  const own = log.positionAt(log.latestConfigIndex);
  if (comparePositions(notice.position, own) < 0) {
    state.drop(notice.from, 'obsolete');
    return;
  }
  if (samePosition(notice.position, own) && isMember(log.latestConfig, state.id)) {
    state.drop(notice.from, 'contradiction');
    return;
  }
  state.removedAt = notice.position;
  if (state.role !== 'follower') becomeFollower(state, state.currentTerm, null);
}
