/** Sends one request to one node, on a new connection. */
import { errorMessage } from '../../errors.js';
import type { DialTls } from '../../network/websocket/internal.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../replica/protocol.js';
import { nodeProtocol } from '../replica/protocol.js';
import { connect } from './node-connection.js';
import type { Failure } from '../rpc/protocol.js';

/** Asks one node for its status. Never rejects. With `cluster`, nodes of other clusters refuse. */
export async function askStatus(
  address: string,
  timeoutMs: number,
  cluster?: string,
  tls?: DialTls,
): Promise<NodeStatus | Error> {
  const answer = await askNode(address, { type: 'status' }, timeoutMs, cluster, tls);
  if (answer instanceof Error) return answer;
  if (answer.type === 'status') return answer.status;
  return new Error(`${address}: the answer is not a status`);
}

/** Asks one node. Never rejects. With `cluster`, nodes of other clusters refuse. */
export async function askNode(
  address: string,
  request: NodeRequest,
  timeoutMs: number,
  cluster?: string,
  tls?: DialTls,
): Promise<NodeAnswer | Failure | Error> {
  try {
    const connection = await connect(address, nodeProtocol(), {
      connectTimeoutMs: timeoutMs,
      tls,
      ...(cluster !== undefined && { cluster }),
    });
    const timer = setTimeout(() => connection.close('no answer in time'), timeoutMs);
    try {
      return await connection.ask(request);
    } finally {
      clearTimeout(timer);
      connection.close();
    }
  } catch (error) {
    return error instanceof Error ? error : new Error(errorMessage(error));
  }
}
