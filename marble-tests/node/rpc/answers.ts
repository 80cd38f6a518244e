/** Answers of a key-value node, for tests that play one. */
import type { WatchAnswer } from '../../../adapters/data/key-value/protocol.js';
import { encodeValue, encodeWatchAnswer } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer } from '../../../adapters/node/replica/protocol.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import type { Result } from '../../../adapters/data/store/commands.js';
import { results } from '../../../adapters/data/store/commands.js';

export type Answer = NodeAnswer | Failure;

export function resultOf(result: Result): NodeAnswer {
  return { type: 'result', result: Uint8Array.of(results.indexOf(result)) };
}

/** `undefined`: the key is missing. */
export function valueReply(value: Uint8Array | undefined): NodeAnswer {
  return { type: 'reply', reply: encodeValue(value) };
}

export function watchReply(answer: WatchAnswer): NodeAnswer {
  return { type: 'reply', reply: encodeWatchAnswer(answer) };
}
