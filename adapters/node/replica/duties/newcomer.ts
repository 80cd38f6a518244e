/** Checks the status of a node before it joins. Each check throws a ChangeRefused. */
import type { ClusterConfig, NodeId } from '../../../../lib/index.js';
import { isMember } from '../../../../lib/index.js';
import { ChangeRefused } from '../../../errors.js';
import { abilities, isOlder } from '../formats.js';
import type { NodeStatus } from '../node-status.js';
import { refusalOf } from '../older-members.js';

/** A node with this id must have answered at the address. */
export function checkIdentity(
  status: NodeStatus | null,
  id: NodeId,
  address: string,
): asserts status is NodeStatus {
  if (status === null) {
    const hint = `start ${id} there on an empty folder, with --join (initialVoters: [])`;
    const text = `no node of this cluster answers at ${address}: ${hint}`;
    throw new ChangeRefused('unreachable', text);
  }
  if (status.id !== id) {
    throw new ChangeRefused('wrongNode', `the node at ${address} is ${status.id}, not ${id}`);
  }
}

/** The node must not belong to another cluster. */
export function checkCluster({ id, voters }: NodeStatus, config: ClusterConfig): void {
  if (voters.length === 0 || voters.some((each) => isMember(config, each) && each !== id)) return;
  const hint = 'start it again on an empty folder, with --join (initialVoters: [])';
  throw new ChangeRefused('wrongNode', `${id} has created a cluster of its own: ${hint}`);
}

/** A node that has answered must have a supported release, and be able to read the log. */
export function checkFormat(status: NodeStatus | null, logFormat = 0): void {
  if (status !== null && isOlder(status)) {
    throw new ChangeRefused('wrongNode', `the leader ${refusalOf([status.id])}`);
  }
  if (status === null || abilities.logFormat(logFormat)(status)) return;
  const text = `${status.id} runs an older rxraft, which can't read the data: upgrade it first`;
  throw new ChangeRefused('wrongNode', text);
}
