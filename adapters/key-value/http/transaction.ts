/** `POST /txn`: a transaction as JSON. */
import { textCodec } from '../../codec/values.js';
import { errorMessage, NotApplied } from '../../errors.js';
import type { RouteRequest } from '../../server/http.js';
import type { Reply } from '../../server/reply.js';
import { jsonReply } from '../../server/reply.js';
import { isReadOnly, limits } from '../transactions/transaction.js';
import type { TransactionRequest } from '../transactions/typed.js';
import { refuseConditions } from './conditions.js';
import { allowOnly, plainBody } from './input.js';
import { codecIn, typedWith } from './json.js';
import type { ClientStore } from './store.js';
import { ReplyError, replyOf } from './store.js';

/** More than any transaction has. Parsing a million objects would block the node. */
const maxItems = 16 * limits.steps;

const [quote, backslash, comma, brace, bracket] = textCodec.encode('"\\,{[');

export async function postTransaction(request: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(request.query, ['encoding']);
  refuseConditions(request);
  const typed = typedWith(codecIn(request.query));
  const transaction = typed.transaction(parse(plainBody(request)));
  const answer = await store.ask({ type: 'transaction', transaction });
  if (answer.type === 'checkFailed') {
    const message = `check ${answer.check} does not hold: nothing was changed`;
    const error = { reason: 'conflict', message };
    return jsonReply(412, { outcome: 'conflict', failedCheck: answer.check, error });
  }
  if (answer.type !== 'committed') return replyOf(answer);
  const results = transaction.operations.map((step, at) => {
    const result = answer.results[at];
    return result && typed.result(step, result);
  });
  const reply = jsonReply(200, { outcome: 'done', revision: answer.revision, results });
  return { ...reply, hasChanged: !isReadOnly(transaction) };
}

function parse(body: Uint8Array): TransactionRequest<unknown, unknown> {
  if (countItems(body) > maxItems) {
    const text = `a transaction has at most ${limits.steps} checks and operations: split it`;
    throw new ReplyError(replyOf({ type: 'overLimit', text }));
  }
  try {
    return JSON.parse(textCodec.decode(body)) as TransactionRequest<unknown, unknown>;
  } catch (error) {
    throw new NotApplied(`send JSON, as in {"operations":[{"get":"a"}]}: ${errorMessage(error)}`);
  }
}

function countItems(json: Uint8Array): number {
  let items = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at += 1) {
    const byte = json[at];
    if (byte === backslash) at += 1;
    else if (byte === quote) isInString = !isInString;
    else if (!isInString && (byte === comma || byte === brace || byte === bracket)) items += 1;
  }
  return items;
}
