/** Lets tests play clients and nodes with keys and values, instead of their bytes. */
import type * as store from '../adapters/key-value/protocol.js';
import {
  encodeValue,
  encodeWatchAnswer,
  toNodeRequest,
  toStoreAnswer,
  toStoreRequest,
  validateRequest,
} from '../adapters/key-value/protocol.js';
import { results } from '../adapters/store/commands.js';
import { encodeAnswer } from '../adapters/store/transactions/encoding.js';
import type { NodeAnswer, NodeRequest } from '../adapters/replica/protocol.js';
import { nodeProtocol } from '../adapters/replica/protocol.js';
import type { Failure, Protocol } from '../adapters/rpc/protocol.js';

const adminTypes = ['status', 'add', 'remove', 'snapshot', 'transfer'] as const;
type AdminRequest = Extract<NodeRequest, { readonly type: (typeof adminTypes)[number] }>;

/** Tests also administer a node on the connection that they use for keys. */
export type Request = store.Request | AdminRequest;
export type StoreAnswer =
  | store.StoreAnswer
  | Extract<NodeAnswer, { readonly type: 'status' | 'changeRefused' }>
  | { readonly type: 'snapshot'; readonly index: number };
export type Answer = StoreAnswer | Failure;

const node = nodeProtocol();

/** The node protocol, for clients of the store. */
export const keyValueProtocol: Protocol<Request, StoreAnswer> = {
  ...node,
  sequenceOf: () => null,
  isRead: ({ type }) => !['command', 'add', 'remove', 'transfer'].includes(type),
  isRepeatable: (request) => request.type !== 'command' || (request.requestId ?? null) !== null,
  probe: { type: 'status' },
  validate: (request) => (isAdmin(request) ? null : validateRequest(request)),
  fieldsOfRequest: (request) =>
    node.fieldsOfRequest(isAdmin(request) ? request : toNodeRequest(request)),
  requestOf: (fields) => {
    const request = node.requestOf(fields);
    return isAdmin(request) ? request : toStoreRequest(request);
  },
  fieldsOfAnswer: (answer) => node.fieldsOfAnswer(toNodeAnswer(answer)),
  answerOf: (fields) => fromNodeAnswer(node.answerOf(fields)),
};

export function isAdmin(request: Request | NodeRequest): request is AdminRequest {
  return adminTypes.some((type) => type === request.type);
}

export function fromNodeAnswer(answer: NodeAnswer): StoreAnswer {
  switch (answer.type) {
    case 'membersChanged':
      return { type: 'done' };
    case 'snapshotTaken':
      return { type: 'snapshot', index: answer.index };
    case 'status':
    case 'changeRefused':
      return answer;
    default:
      return toStoreAnswer(answer);
  }
}

function toNodeAnswer(answer: StoreAnswer): NodeAnswer {
  switch (answer.type) {
    case 'done':
    case 'missing':
    case 'conflict':
      return { type: 'result', result: Uint8Array.of(results.indexOf(answer.type)) };
    case 'committed':
    case 'checkFailed':
    case 'leaseEnded':
    case 'overLimit':
      return { type: 'reply', reply: encodeAnswer(answer) };
    case 'value':
      return { type: 'reply', reply: encodeValue(answer.value) };
    case 'snapshot':
      return { type: 'snapshotTaken', index: answer.index };
    case 'status':
    case 'changeRefused':
      return answer;
    default:
      return { type: 'reply', reply: encodeWatchAnswer(answer) };
  }
}
