/** After the faults: all replicas have the same state, and all effects are done. */
import { Random } from '../../../../adapters/tools/testing/simulation/faults.js';
import { lastCalls } from '../workload.js';
import type { ChaosCluster } from '../chaos-cluster.js';
import type { MemberStatus } from '../wait-for-leader.js';
import { leaderMs } from '../wait-for-leader.js';
import type { StatusAnswer } from './requests.js';
import { request, statusOf } from './requests.js';
import type { SharedContext } from './client.js';
import { ReplicaClient } from './client.js';

const convergenceMs = 300_000;

/**
 * Reports as violations what the cluster does not achieve in time. `stopClients`
 * resolves when all clients have stopped. `haveObserversReached` tells whether all observers have
 * this version.
 */
export async function recoverReplicas(
  cluster: ChaosCluster,
  shared: SharedContext,
  stopClients: () => Promise<void>,
  haveObserversReached: (version: number) => boolean,
): Promise<void> {
  await cluster.expect('all nodes get permits of the rate limit', areAllGranted(cluster), leaderMs);
  await stopClients();
  await lastCalls(
    cluster,
    (address, at) =>
      new ReplicaClient(1000 + at, new Random(at), { ...shared, nodes: () => [address] }),
  );
  await cluster.expect('all recipes stop sending commands', () => stopRecipes(cluster), leaderMs);
  let last = 0;
  const isSame = async (): Promise<boolean> => {
    const all = await statuses(cluster);
    for (const each of all) shared.states.addVersion(each, each.id);
    const states = new Set(all.map((each) => JSON.stringify(stateOf(each))));
    last = all[0]?.version ?? 0;
    const isDone = all.every(({ due }) => due === 0);
    return isDone && all.length === cluster.members.length && states.size === 1;
  };
  await cluster.expect(
    'all effects are done, and all replicas have the same state',
    isSame,
    convergenceMs,
  );
  await cluster.expect(
    'all observers have the last state',
    async () => haveObserversReached(last),
    convergenceMs,
  );
}

/** Whether all nodes got permits of the rate limit since the first call. */
function areAllGranted(cluster: ChaosCluster): () => Promise<boolean> {
  const before = new Map<string, number>();
  return async () => {
    const all = await statuses(cluster);
    const is = ({ id, granted }: StatusAnswer): boolean => granted > (before.get(id) ?? granted);
    const isDone = all.length === cluster.members.length && all.every(is);
    for (const { id, granted } of all) before.set(id, before.get(id) ?? granted);
    return isDone;
  };
}

async function stopRecipes(cluster: ChaosCluster): Promise<boolean> {
  const answers = await Promise.all(
    cluster.addresses.map((address) => request(address, 'quiet', null)),
  );
  return answers.every(({ outcome }) => outcome === 'done');
}

async function statuses(cluster: ChaosCluster): Promise<readonly StatusAnswer[]> {
  const all = await Promise.all(cluster.addresses.map(statusOf));
  return all.filter((status) => status !== null);
}

export async function memberStatuses(cluster: ChaosCluster): Promise<readonly MemberStatus[]> {
  return (await statuses(cluster)).map(asMember);
}

function asMember({ config, leaderId, ...rest }: StatusAnswer): MemberStatus {
  const { voters, newVoters, nonVoters } = config;
  return {
    ...rest,
    leader: leaderId,
    voters: [...voters, ...newVoters],
    nonVoters: [...nonVoters],
  };
}

function stateOf({ appliedIndex, commitIndex, version, digest, whole }: StatusAnswer): unknown {
  return { appliedIndex, commitIndex, version, digest, whole };
}
