/** What the routes ask of the store, and the replies to its failures. */
import type { RefusalReason } from '../../../../node/rpc/internal.js';
import type { Reply } from '../../../../node/server/internal.js';
import { errorReply, retrySoon, unknownStatus } from '../../../../node/server/internal.js';
import type { Operation, OperationResult } from '../../../store/internal.js';
import type { Answer, Request, WatchRequest } from '../../protocol.js';
import type { NodeAnswer } from '../../../../node/replica/internal.js';

/** The store, with the rights of one client. */
export interface ClientStore {
  /** False: it has no transactions and revisions yet. */
  readonly hasTransactions: boolean;
  /** Null: the node knows none yet. */
  history(): string | null;
  /** Never rejects. */
  ask(request: Request): Promise<Answer>;
  /** Null: it is refused, and `ask` says why. */
  watch(request: WatchRequest, signal: AbortSignal): AsyncIterable<NodeAnswer> | null;
}

/** Ends a request with this reply. */
export class ReplyError extends Error {
  constructor(readonly reply: Reply) {
    super(`status ${reply.status}`);
  }
}

/** Rejects with a ReplyError. */
export async function run(
  store: ClientStore,
  operation: Operation,
  stale = false,
): Promise<OperationResult & { readonly revision: number }> {
  const transaction = { checks: [], operations: [operation] };
  const answer = await store.ask({ type: 'transaction', transaction, stale });
  if (answer.type !== 'committed' || !answer.results[0]) throw new ReplyError(replyOf(answer));
  return { ...answer.results[0], revision: answer.revision };
}

const statusOfRefusal = {
  notLeader: 503,
  noLeader: 503,
  unreachable: 503,
  overloaded: 429,
  tooLarge: 413,
  forbidden: 403,
  failed: 500,
  full: 507,
} as const satisfies Record<RefusalReason, number>;

/** The reply to an answer without data. */
export function replyOf(answer: Answer): Reply {
  switch (answer.type) {
    case 'done':
    case 'committed':
      return { status: 204 };
    case 'missing':
      return errorReply(404, 'missing', 'there is no such key');
    case 'conflict':
    case 'checkFailed':
      return errorReply(412, 'conflict', 'the condition does not hold: nothing was changed');
    case 'leaseEnded':
      return errorReply(410, 'leaseEnded', 'the lease has ended: take a new one');
    case 'overLimit':
      return errorReply(413, 'tooLarge', answer.text);
    case 'refused': {
      const status = statusOfRefusal[answer.reason];
      const headers = status === 503 || status === 429 ? retrySoon : {};
      return errorReply(status, answer.reason, answer.text, headers);
    }
    case 'unknown': {
      const text = `the change may have been done: ${answer.text}; read the key to find out`;
      return errorReply(unknownStatus, 'unknown', text);
    }
    default:
      return errorReply(500, 'failed', 'the node sent an unexpected answer');
  }
}
