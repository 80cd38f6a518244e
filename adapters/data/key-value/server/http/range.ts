/** `/kv/?prefix=…`: lists, counts and deletes a range of keys. */
import { byteCodec } from '../../../../codec/index.js';
import type { Reply, RouteRequest } from '../../../../node/server/internal.js';
import { errorReply, jsonReply, unknownStatus } from '../../../../node/server/internal.js';
import { requireBounds } from '../../input.js';
import type { KeyRange, ListOptions } from '../../typed-transactions.js';
import { refuseConditions } from './conditions.js';
import { continued, shortCursor } from './cursor.js';
import type { Query } from './input.js';
import { allowOnly, numberIn, textIn } from './input.js';
import { codecIn, typedWith } from './json.js';
import type { ClientStore } from './store.js';
import { run } from './store.js';

const bounds = ['prefix', 'start', 'end'];
export const rangeFields = [...bounds, 'all'];
const ofList = [...rangeFields, 'reverse', 'limit', 'cursor'];
const ofRange = [...ofList, 'count'];

const typed = typedWith(byteCodec);

/** Otherwise `/kv/` is the empty key. */
export function isRange({ rest, query }: RouteRequest): boolean {
  return rest === '' && ofRange.some((name) => query.has(name));
}

export async function listRange({ query }: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(query, [...ofList, 'count', 'encoding', 'stale']);
  const json = typedWith(codecIn(query));
  const list = {
    ...rangeIn(query),
    reverse: query.has('reverse'),
    limit: numberIn(query, 'limit'),
    cursor: textIn(query, 'cursor'),
  };
  // Only the client's bounds are checked: those that a cursor adds may be empty.
  requireBounds(list, (key: Uint8Array) => key);
  const read = (options: ListOptions<Uint8Array>): ReturnType<typeof run> =>
    run(store, typed.operation({ list: { ...options, all: true } }), query.has('stale'));
  const result = await read(await continued(list, read));
  const { entries, cursor: whole } = json.page(result);
  const cursor = whole && (await shortCursor(whole, list, read));
  const history = store.history() ?? undefined;
  return jsonReply(200, { entries, cursor, revision: result.revision, history });
}

export async function countRange({ query }: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(query, [...rangeFields, 'count', 'stale']);
  const operation = typed.operation({ count: rangeIn(query) });
  const { count, revision } = await run(store, operation, query.has('stale'));
  return jsonReply(200, { count, revision });
}

export async function deleteRange(request: RouteRequest, store: ClientStore): Promise<Reply> {
  const { query } = request;
  allowOnly(query, rangeFields);
  refuseConditions(request);
  const range = typed.rangeToDelete(rangeIn(query));
  let deleted = 0;
  try {
    for (;;) {
      const { count, hasMore, revision } = await run(store, { type: 'deleteSome', range });
      deleted += count;
      if (!hasMore) return { ...jsonReply(200, { deleted, revision }), hasChanged: true };
    }
  } catch (error) {
    if (deleted === 0) throw error;
    const text = `at least ${deleted} keys are deleted, but some may be left: repeat the request`;
    return errorReply(unknownStatus, 'unknown', text);
  }
}

export function rangeIn(query: Query): KeyRange<Uint8Array> {
  const given = Object.fromEntries([...query].filter(([name]) => bounds.includes(name)));
  return query.has('all') ? { ...given, all: true } : given;
}
