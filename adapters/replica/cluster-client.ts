/** The client for the node protocol. `client`, `keyValueClient` and the command line add codecs. */
import type { Codec } from '../codec/values.js';
import { errorMessage, NotApplied } from '../errors.js';
import type { ClientSettings } from '../rpc/client.js';
import { RpcClient } from '../rpc/client.js';
import type { LeaderQuery } from '../rpc/leader-search.js';
import type { Failure } from '../rpc/protocol.js';
import { RequestIds } from './requests/command-log.js';
import type { NodeAnswer, NodeRequest } from './protocol.js';
import { nodeProtocol } from './protocol.js';

const leaderQuery: LeaderQuery<NodeRequest, NodeAnswer> = {
  request: { type: 'status' },
  leaderInfo: (answer) => (answer.type === 'status' ? answer.status : null),
};

export class ClusterClient extends RpcClient<NodeRequest, NodeAnswer> {
  private readonly requestIds = new RequestIds();

  constructor(urls: readonly string[], settings: ClientSettings) {
    super(urls, nodeProtocol(), leaderQuery, settings);
  }

  /** A command without a request id gets one, so that it can be repeated and is applied once. */
  override ask(request: NodeRequest): Promise<NodeAnswer | Failure> {
    if (request.type !== 'dispatch' || request.requestId !== null) return super.ask(request);
    const { type, command } = request;
    return this.requestIds.use((requestId) => super.ask({ type, requestId, command }));
  }
}

/** Throws NotApplied. */
export function encoded<T>(codec: Codec<T>, value: T, name: string): Uint8Array {
  try {
    return codec.encode(value);
  } catch (cause) {
    throw new NotApplied(`the ${name} can't be encoded: ${errorMessage(cause)}`, { cause });
  }
}
