/** Asks other nodes for their status and the name of their cluster. */
import type { Observable } from 'rxjs';
import { defer, filter, firstValueFrom, map, merge, repeat, take } from 'rxjs';
import { errorMessage } from '../../errors.js';
import type { DialTls } from '../../network/websocket/options.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../../replica/protocol.js';
import { nodeProtocol } from '../../replica/protocol.js';
import { connect } from '../../rpc/node-connection.js';
import type { Failure } from '../../rpc/protocol.js';
import { ownerOf } from '../../storage/disk/disk-store.js';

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
      ...{ connectTimeoutMs: timeoutMs, tls },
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

export interface JoinOptions {
  readonly folder: string;
  readonly contacts: readonly string[];
  readonly stop$: Observable<unknown>;
  readonly tls?: DialTls | undefined;
  /** Called once, when no contact has answered in the first round. */
  readonly onNoAnswer: () => void;
  /** The pause between two rounds. Default 500. */
  readonly retryDelayMs?: number;
}

/**
 * Resolves with the name of the cluster that a node joins: from its folder, if it was a member
 * before, otherwise from the first contact that answers. Null if `stop$` emits first. Rejects with
 * a StoreError.
 */
export async function findCluster(options: JoinOptions): Promise<string | null> {
  const { folder, contacts, stop$, onNoAnswer, retryDelayMs = 500, tls } = options;
  const owner = await ownerOf(folder);
  if (owner !== null) return owner.cluster;
  let isReported = false;
  const askContacts = async (): Promise<string | null> => {
    for (const address of contacts) {
      const status = await askStatus(address, 1500, undefined, tls);
      if (!(status instanceof Error)) return status.cluster;
    }
    if (!isReported) onNoAnswer();
    isReported = true;
    return null;
  };
  const found$ = defer(askContacts).pipe(
    repeat({ delay: retryDelayMs }),
    filter((cluster) => cluster !== null),
    take(1),
  );
  return firstValueFrom(merge(found$, stop$.pipe(map(() => null))), { defaultValue: null });
}
