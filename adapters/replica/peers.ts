/** Asks other nodes, outside of the Raft protocol. */
import { uniqueNodes } from '../../lib/cluster-config.js';
import type { NodeId } from '../../lib/position.js';
import type { Connection } from '../rpc/connection.js';
import type { Members } from './formats.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from './protocol.js';
import type { ReplicaStatus } from './status.js';

export type Connect = (id: NodeId) => Promise<Connection<NodeRequest, NodeAnswer>>;

/** Asks another node. Null: it does not answer. */
export async function statusOf(id: NodeId, connect: Connect): Promise<NodeStatus | null> {
  try {
    const connection = await connect(id);
    try {
      const answer = await connection.ask({ type: 'status' });
      return answer.type === 'status' ? answer.status : null;
    } finally {
      connection.close();
    }
  } catch {
    return null;
  }
}

export async function askMembers(
  { id, config }: ReplicaStatus,
  connect: Connect,
): Promise<Members> {
  const others = uniqueNodes(config).filter((each) => each !== id);
  const statuses = await Promise.all(others.map((each) => statusOf(each, connect)));
  return new Map(others.map((each, at) => [each, statuses[at] ?? null]));
}

export function noAnswer(): Promise<null> {
  return Promise.resolve(null);
}
