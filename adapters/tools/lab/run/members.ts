/** Adds a node to the cluster or removes one, step by step, as an operator would (§6). */
import type { ClusterConfig, NodeId } from '../../../../lib/index.js';
import { isJointConsensus, isMember, isVoter, toJointConsensus } from '../../../../lib/index.js';
import type { LabNode } from './node.js';
import type { World } from './world.js';

const retryMs = 50;

/** Asks the leader for the next step until all are done. A refused step is tried again. */
export function changeMembers(world: World, id: NodeId, isJoining: boolean): void {
  const leader = leaderOf(world);
  const current = leader?.core?.config;
  if (current !== undefined) {
    const config = isJoining ? afterJoining(current, id) : afterLeaving(current, id);
    if (config === null) return;
    leader?.handle({ type: 'configProposed', proposal: 0, config });
  }
  world.time.after(retryMs, () => changeMembers(world, id, isJoining));
}

/** The leader of the newest term. */
export function leaderOf(world: World): LabNode | undefined {
  const leaders = [...world.nodes.values()].filter(({ core }) => core?.role === 'leader');
  return leaders.sort((a, b) => (b.core?.currentTerm ?? 0) - (a.core?.currentTerm ?? 0))[0];
}

/** First without a vote, until it has the log. Null: nothing is left to do. */
function afterJoining(config: ClusterConfig, id: NodeId): ClusterConfig | null {
  if (isVoter(config, id)) return isJointConsensus(config) ? config : null;
  if (isMember(config, id)) return toJointConsensus(config, [id], []);
  return { ...config, nonVoters: [...config.nonVoters, id] };
}

function afterLeaving(config: ClusterConfig, id: NodeId): ClusterConfig | null {
  if (!isMember(config, id)) return null;
  if (isVoter(config, id)) return toJointConsensus(config, [], [id]);
  return { ...config, nonVoters: config.nonVoters.filter((each) => each !== id) };
}
