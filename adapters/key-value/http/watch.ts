/** `?watch`: the changes of a key or a prefix, as server-sent events. */
import type { Codec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import type { NodeAnswer } from '../../replica/protocol.js';
import type { ServerEvent } from '../../server/event-stream.js';
import type { RouteRequest } from '../../server/http.js';
import type { Reply } from '../../server/reply.js';
import { watchRequest } from '../methods.js';
import type { KeyChange } from '../protocol.js';
import { toStoreAnswer } from '../protocol.js';
import { revisionAt } from '../transactions/transaction.js';
import { allowOnly, keyOf, numberIn, wholeNumber } from './input.js';
import { codecIn } from './json.js';
import type { ClientStore } from './store.js';
import { replyOf } from './store.js';

export async function watch(request: RouteRequest, store: ClientStore): Promise<Reply> {
  const { query, rest, headers } = request;
  allowOnly(query, ['watch', 'after', 'encoding', ...(rest === '' ? ['prefix'] : [])]);
  const codec = codecIn(query);
  // An EventSource reconnects with its first URL, so the header takes precedence.
  const lastId = String(headers['last-event-id'] ?? '');
  const after =
    lastId === '' ? numberIn(query, 'after', 0) : wholeNumber(lastId, 'Last-Event-ID', 0);
  const prefix = query.get('prefix');
  const watched = prefix === undefined ? { key: keyOf(request) } : { prefix };
  const asked = watchRequest(watched, after === undefined ? {} : { after }, (key) => key);
  const controller = new AbortController();
  const answers = store.watch(asked, controller.signal);
  if (answers === null) return replyOf(await store.ask(asked));
  return { status: 200, stream: { events: eventsOf(answers, after ?? 0, codec), controller } };
}

async function* eventsOf(
  answers: AsyncIterable<NodeAnswer>,
  after: number,
  codec: Codec<unknown>,
): AsyncGenerator<ServerEvent> {
  const pairs = (list: readonly KeyChange[]): object[] =>
    list.map(({ key, value }) => ({ key: codec.decode(key), value: value && codec.decode(value) }));
  let isFirst = true;
  try {
    for await (const each of answers) {
      const answer = toStoreAnswer(each);
      if (!('index' in answer)) throw new Error('the node sent an unexpected answer');
      // A watch that begins within a log entry first reports the entry before it.
      const revision = Math.max(after, revisionAt(answer.index));
      const data = { type: answer.type, revision };
      if (answer.type === 'current') {
        const { isLast } = answer;
        const values = pairs(answer.values);
        yield { id: isLast ? revision : null, data: { ...data, isFirst, isLast, values } };
        isFirst = isLast;
      } else if (answer.type === 'changes') {
        yield { id: revision, data: { ...data, changes: pairs(answer.changes) } };
      } else yield { id: revision, data };
    }
  } catch (error) {
    // After a status other than 200, an EventSource would not reconnect.
    yield { id: null, data: { type: 'lost', cause: errorMessage(error) } };
  }
}
