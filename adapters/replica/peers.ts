/** Asks other nodes, outside of the Raft protocol. */
import { uniqueNodes } from '../../lib/cluster-config.js';
import type { NodeId } from '../../lib/position.js';
import type { NodeOptions } from './options.js';
import type { NodeStatus } from './protocol.js';
import type { StatusTracker } from './status.js';

export type Connect = NonNullable<NodeOptions['connect']>;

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

/** The status of each other member. */
export function askMembers(node: {
  readonly tracker: StatusTracker;
  readonly connect: Connect;
}): Promise<(NodeStatus | null)[]> {
  const { id, config } = node.tracker.current;
  const others = uniqueNodes(config).filter((each) => each !== id);
  return Promise.all(others.map((each) => statusOf(each, node.connect)));
}

export function noAnswer(): Promise<null> {
  return Promise.resolve(null);
}
