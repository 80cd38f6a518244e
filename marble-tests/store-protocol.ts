/** Lets tests play clients and nodes with keys and values, instead of their bytes. */
import type { Request, StoreAnswer } from '../adapters/key-value/protocol.js';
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
import type { NodeAnswer } from '../adapters/replica/protocol.js';
import { nodeProtocol } from '../adapters/replica/protocol.js';
import type { Protocol } from '../adapters/rpc/protocol.js';

const node = nodeProtocol();

/** The node protocol, for clients of the store. */
export const keyValueProtocol: Protocol<Request, StoreAnswer> = {
  ...node,
  sequenceOf: () => null,
  isRead: ({ type }) => !['command', 'add', 'remove', 'transfer'].includes(type),
  isRepeatable: (request) => request.type !== 'command' || (request.requestId ?? null) !== null,
  probe: { type: 'status' },
  validate: validateRequest,
  fieldsOfRequest: (request) => node.fieldsOfRequest(toNodeRequest(request)),
  requestOf: (fields) => toStoreRequest(node.requestOf(fields)),
  fieldsOfAnswer: (answer) => node.fieldsOfAnswer(toNodeAnswer(answer)),
  answerOf: (fields) => toStoreAnswer(node.answerOf(fields)),
};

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
