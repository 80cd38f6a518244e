/**
 * The members of a cluster (§6).
 */
import type { NodeId } from './position.js';

/** The voters and non-voters of a cluster. */
export interface ClusterConfig {
  /** The voters. During a membership change: those of C_old. */
  readonly voters: readonly NodeId[];
  /** The voters of C_new during a membership change (joint consensus), else empty. */
  readonly newVoters: readonly NodeId[];
  /** Nodes that receive the log and do not vote. */
  readonly nonVoters: readonly NodeId[];
}

export const noCluster: ClusterConfig = Object.freeze({ voters: [], newVoters: [], nonVoters: [] });

export function clusterOf(voters: readonly NodeId[]): ClusterConfig {
  return { voters: [...voters], newVoters: [], nonVoters: [] };
}

/** True if elections and commitment need majorities of both C_old and C_new (§6). */
export function isJointConsensus(config: ClusterConfig): boolean {
  return config.newVoters.length > 0;
}

export function isVoter(config: ClusterConfig, id: NodeId): boolean {
  return config.voters.includes(id) || config.newVoters.includes(id);
}

export function isMember(config: ClusterConfig, id: NodeId): boolean {
  return isVoter(config, id) || config.nonVoters.includes(id);
}

/** All members, sorted, each once. */
export function uniqueNodes(config: ClusterConfig): NodeId[] {
  return [...new Set([...config.voters, ...config.newVoters, ...config.nonVoters])].sort();
}

/**
 * C_old,new: the new voters are the current ones, plus `adding`, minus `removing`. Non-voters in
 * `adding` become voters.
 */
export function toJointConsensus(
  config: ClusterConfig,
  adding: readonly NodeId[],
  removing: readonly NodeId[],
): ClusterConfig {
  const newVoters = new Set([...config.voters, ...adding]);
  for (const id of removing) newVoters.delete(id);
  return {
    voters: config.voters,
    newVoters: [...newVoters],
    nonVoters: config.nonVoters.filter((id) => !newVoters.has(id)),
  };
}

/** The configuration in which this voter is a non-voter. A leader can propose it in one step. */
export function toDemoted(config: ClusterConfig, id: NodeId): ClusterConfig {
  const voters = config.voters.filter((each) => each !== id);
  return { voters, newVoters: [], nonVoters: [...config.nonVoters, id] };
}

/** C_new: the configuration after a joint one is committed. */
export function toFinalConfig(config: ClusterConfig): ClusterConfig {
  return { voters: config.newVoters, newVoters: [], nonVoters: config.nonVoters };
}

/** The reason why a configuration is invalid, or null. */
export function validateConfig(config: ClusterConfig): string | null {
  const { voters, newVoters, nonVoters } = config;
  if (voters.length === 0) return 'a cluster needs at least one voter';
  for (const ids of [voters, newVoters, nonVoters]) {
    for (const id of ids) {
      const fault = validateNodeId(id);
      if (fault !== null) return fault;
    }
    if (new Set(ids).size !== ids.length) return 'a node id is listed twice';
  }
  const both = nonVoters.find((id) => isVoter(config, id));
  return both === undefined ? null : `${JSON.stringify(both)} is both a voter and a non-voter`;
}

/** The reason why a node id is invalid, or null. */
export function validateNodeId(id: unknown): string | null {
  const fits = typeof id === 'string' && id.length >= 1 && id.length <= 64;
  // A lone surrogate has no UTF-8 encoding, so the id would change when it is stored.
  const good = fits && !/\p{Surrogate}/u.test(id);
  return good ? null : `${shown(id)} is not a node id: use 1 to 64 characters`;
}

/** A short text for any value, even a very long one. */
function shown(id: unknown): string {
  if (typeof id === 'string') return JSON.stringify(id.slice(0, 80));
  return Object(id) === id ? 'an object' : String(id).slice(0, 80);
}

export function sameConfig(a: ClusterConfig, b: ClusterConfig): boolean {
  return (
    sameIds(a.voters, b.voters) &&
    sameIds(a.newVoters, b.newVoters) &&
    sameIds(a.nonVoters, b.nonVoters)
  );
}

export function sameIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
