/** `POST /txn`: a transaction as JSON. */
import { errorMessage, NotApplied } from '../../../../errors.js';
import type { Reply, RouteRequest } from '../../../../node/server/internal.js';
import { jsonReply, textOf } from '../../../../node/server/internal.js';
import { isReadOnly } from '../../../store/internal.js';
import { TooLarge } from '../../input.js';
import { parseJson } from '../json-text.js';
import type { TransactionRequest } from '../../typed-transactions.js';
import { refuseConditions } from './conditions.js';
import { allowOnly, plainBody } from './input.js';
import { codecIn, typedWith } from './json.js';
import type { ClientStore } from './store.js';
import { replyOf } from './store.js';

export async function postTransaction(request: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(request.query, ['encoding']);
  refuseConditions(request);
  const typed = typedWith(codecIn(request.query));
  const asked = typed.request(parse(plainBody(request)));
  const { transaction } = asked;
  const answer = await store.ask(asked);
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
  try {
    return parseJson(textOf(body)) as TransactionRequest<unknown, unknown>;
  } catch (error) {
    if (error instanceof TooLarge) throw error;
    throw new NotApplied(`send JSON, as in {"operations":[{"get":"a"}]}: ${errorMessage(error)}`);
  }
}
