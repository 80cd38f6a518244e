/** `/kv/KEY`: reads and changes one key. */
import { NotApplied } from '../../../../errors.js';
import type { Reply, RouteRequest } from '../../../../node/server/internal.js';
import { overloaded } from '../../../../node/server/internal.js';
import type { Condition, StoredEntry } from '../../../store/internal.js';
import { toKey } from '../../../store/internal.js';
import type { Request } from '../../protocol.js';
import { changeRequest } from '../../protocol.js';
import { conditionOf, etagOf, failedHeader } from './conditions.js';
import { allowOnly, keyOf, numberIn, plainBody, ttlMsIn } from './input.js';
import type { ClientStore } from './store.js';
import { ReplyError, replyOf, run } from './store.js';

/** How often a write checks its ETags again, because another write came in between. */
const maxAttempts = 16;

export async function getKey(request: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(request.query, ['stale', 'watch']);
  const entry = await read(store, keyOf(request), request.query.has('stale'));
  if (entry === undefined) return replyOf({ type: 'missing' });
  const { value: body, revision, expiresAt } = entry;
  const headers = {
    etag: etagOf(body),
    ...(revision > 0 && { 'rxraft-revision': String(revision) }),
    ...(expiresAt > 0 && { 'rxraft-expires-at': String(expiresAt) }),
  };
  const failed = failedHeader(request.headers, headers.etag);
  if (failed === 'if-match') return replyOf({ type: 'conflict' });
  if (failed === 'if-none-match') return { status: 304, headers };
  return { status: 200, headers: { ...headers, 'content-type': 'application/octet-stream' }, body };
}

export async function putKey(request: RouteRequest, store: ClientStore): Promise<Reply> {
  const { query } = request;
  allowOnly(query, ['if', 'if-absent', 'ttl', 'lease']);
  const [key, value] = [keyOf(request), plainBody(request)];
  const ttlMs = query.has('ttl') ? ttlMsIn(query) : 0;
  const lease = numberIn(query, 'lease') ?? 0;
  if (ttlMs > 0 && lease > 0) throw new NotApplied('give ttl or lease, not both');
  const reply = await change(request, store, (condition) =>
    changeRequest({ type: 'put', key, value, condition }, { ttlMs, lease }),
  );
  return reply.status === 204 ? { ...reply, headers: { etag: etagOf(value) } } : reply;
}

export function deleteKey(request: RouteRequest, store: ClientStore): Promise<Reply> {
  allowOnly(request.query, ['if', 'if-absent']);
  const key = keyOf(request);
  return change(request, store, (condition) => ({
    type: 'command',
    command: { type: 'delete', key, condition },
  }));
}

/** Before the upgrade, the revision is 0. */
async function read(
  store: ClientStore,
  key: Uint8Array,
  stale: boolean,
): Promise<StoredEntry | undefined> {
  if (store.hasTransactions) {
    return (await run(store, { type: 'get', key: toKey(key) }, stale)).entries[0];
  }
  const answer = await store.ask({ type: 'get', key, stale });
  if (answer.type === 'missing') return undefined;
  if (answer.type !== 'value') throw new ReplyError(replyOf(answer));
  return { key, value: answer.value, revision: 0, expiresAt: 0 };
}

async function change(
  request: RouteRequest,
  store: ClientStore,
  write: (condition: Condition) => Request,
): Promise<Reply> {
  const condition = conditionOf(request);
  if (condition !== 'byTag') return replyOf(await store.ask(write(condition)));
  for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
    const current = (await read(store, keyOf(request), false))?.value;
    const etag = current && etagOf(current);
    if (failedHeader(request.headers, etag) !== null) return replyOf({ type: 'conflict' });
    const reply = replyOf(await store.ask(write(current ?? 'absent')));
    // The value has changed since the read, but the new one may meet the condition, too.
    if (reply.status !== 412) return reply;
  }
  return overloaded('the key changes too often to check its ETag: try again');
}
