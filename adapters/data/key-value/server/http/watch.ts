/** `?watch`: the changes of a key or a prefix, as server-sent events. */
import type { Codec } from '../../../../codec/index.js';
import { errorMessage } from '../../../../errors.js';
import type { NodeAnswer } from '../../../../node/replica/internal.js';
import type { Reply, RouteRequest, ServerEvent } from '../../../../node/server/internal.js';
import type { KeyChange } from '../../../store/internal.js';
import { revisionAt } from '../../../store/internal.js';
import type { Watched } from '../../client-types.js';
import { requireBounds } from '../../input.js';
import type { NamedAnswer } from '../../protocol.js';
import { decodeWatchAnswer } from '../../protocol.js';
import { named, rangeFilter, watchRequest } from '../../watch-request.js';
import { markOf, parseEventId } from './event-id.js';
import { allowOnly, keyOf, numberIn, textIn } from './input.js';
import { codecIn } from './json.js';
import { rangeFields, rangeIn } from './range.js';
import type { ClientStore } from './store.js';
import { replyOf } from './store.js';

export async function watch(request: RouteRequest, store: ClientStore): Promise<Reply> {
  const { query, rest, headers } = request;
  const bounds = rest === '' ? rangeFields : [];
  allowOnly(query, ['watch', 'after', 'history', 'encoding', ...bounds]);
  const codec = codecIn(query);
  const history = textIn(query, 'history');
  const inQuery = { after: numberIn(query, 'after', 0), mark: history && markOf(history) };
  // An EventSource reconnects with its first URL, so the header takes precedence.
  const lastId = String(headers['last-event-id'] ?? '');
  const { after, mark } = lastId === '' ? inQuery : parseEventId(lastId);
  const range = rangeIn(query);
  requireBounds(range, (key: Uint8Array) => key);
  const watched: Watched<Uint8Array> = bounds.some((name) => query.has(name))
    ? { ...range, all: true }
    : { key: keyOf(request) };
  const asked = watchRequest<Uint8Array>(
    watched,
    { history, ...(after !== undefined && { after }) },
    (key) => key,
  );
  const within = rangeFilter<Uint8Array>(watched, (key) => key);
  const controller = new AbortController();
  const answers = store.watch(asked, controller.signal);
  if (answers === null) return replyOf(await store.ask(asked));

  // A node that starts knows its history only at the first answer.
  async function* inHistory(
    source: AsyncIterable<NodeAnswer> | null,
    expected?: string,
  ): AsyncGenerator<NamedAnswer> {
    for await (const each of source ?? []) {
      const own = store.history() ?? '';
      if (expected && expected !== markOf(own)) break;
      expected = undefined;
      if (each.type !== 'reply') throw new Error('the node sent an unexpected answer');
      yield within(named(decodeWatchAnswer(each.reply), asked, own));
    }
    if (!expected || controller.signal.aborted) return;
    yield* inHistory(store.watch({ ...asked, from: 0, offset: 0 }, controller.signal));
  }
  const events = marked(eventsOf(inHistory(answers, mark), after ?? 0, codec), store);
  return { status: 200, stream: { events, controller } };
}

async function* marked(
  events: AsyncIterable<ServerEvent>,
  store: ClientStore,
): AsyncGenerator<ServerEvent> {
  let mark: string | undefined;
  for await (const event of events) {
    const history = store.history();
    if (!event.id || !history) yield event;
    else yield { ...event, resumeId: `${event.id}${(mark ??= markOf(history))}` };
  }
}

async function* eventsOf(
  answers: AsyncIterable<NamedAnswer>,
  after: number,
  codec: Codec<unknown>,
): AsyncGenerator<ServerEvent> {
  const pairs = (list: readonly KeyChange[]): object[] =>
    list.map(({ key, value }) => ({ key: codec.decode(key), value: value && codec.decode(value) }));
  let isFirst = true;
  try {
    for await (const answer of answers) {
      // A revision of another history must not be used again, even if this transfer is cut short.
      const isForeign = answer.type === 'current' && after > revisionAt(answer.index);
      if (isForeign) after = 0;
      // A watch that begins within a log entry first reports the entry before it.
      const revision = Math.max(after, revisionAt(answer.index));
      const data = { type: answer.type, revision, history: answer.history };
      if (answer.type === 'current') {
        const { isLast } = answer;
        const values = pairs(answer.values);
        const id = isLast ? revision : isForeign ? 0 : null;
        yield { id, data: { ...data, isFirst, isLast, values } };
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
