/** Waits for a stable leader after the faults. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import type { ChaosCluster } from './chaos-cluster.js';

/** An idle machine needs about two seconds once all nodes listen, a busy one far more. */
export const leaderMs = 120_000;

/** The longest time that a leader needs for a membership change. */
const changeMs = 10_000;

export type MemberStatus = Pick<
  NodeStatus,
  'id' | 'role' | 'term' | 'leader' | 'voters' | 'nonVoters'
>;

/** The statuses of all nodes that answer. */
type Statuses = () => Promise<readonly MemberStatus[]>;

/** Waits until all members follow one leader, then stops the nodes that are not members. */
export async function waitForLeader(cluster: ChaosCluster, statuses: Statuses): Promise<void> {
  const untilLed = (holds: (ids: readonly string[]) => Promise<boolean>): Promise<void> =>
    cluster.expect(
      'one leader, and all members follow it',
      async () => {
        const ids = await members(statuses);
        return ids !== null && (await holds(ids));
      },
      leaderMs,
    );
  await untilLed(async () => true);
  await untilLed((ids) => stopNonMembers(cluster, statuses, ids));
}

/** The members by the status of the leader; null: not all of them follow it yet. */
async function members(statuses: Statuses): Promise<readonly string[] | null> {
  const all = await statuses();
  const leaders = all.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term);
  const [leader] = leaders;
  if (leader === undefined) return null;
  const ids = [...leader.voters, ...leader.nonVoters];
  const follows = (id: string): boolean => {
    const status = all.find((each) => each.id === id);
    return status?.leader === leader.id && status.term === leader.term;
  };
  return ids.every(follows) ? ids : null;
}

/** Stops the nodes that were not added, or that were removed. */
async function stopNonMembers(
  cluster: ChaosCluster,
  statuses: Statuses,
  ids: readonly string[],
): Promise<boolean> {
  for (const { id, wasRemoved } of cluster.members) {
    if (wasRemoved && ids.includes(id))
      cluster.reportViolation(`${id} reported its removal, but is a member`);
  }
  if (cluster.ids.every((id) => ids.includes(id))) return true;
  // The leader may still be adding it.
  await sleep(changeMs);
  const later = await members(statuses);
  if (later === null) return false;
  const outside = cluster.members.filter(({ id }) => !later.includes(id));
  for (const member of outside) await cluster.stopRemoved(member, 0);
  return true;
}
