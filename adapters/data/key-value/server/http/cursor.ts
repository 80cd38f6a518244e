/**
 * Cursors that fit into a URL. A cursor is the last key of its page. If that is too long, it is
 * `HEAD.LAST.NEXT`: the beginning of that key, its hash, and the hash of the following key.
 */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { Key, OperationResult } from '../../../store/internal.js';
import { allKeys, keyAfter, toBytes, toKey, withPrefix } from '../../../store/internal.js';
import type { ListOptions } from '../../typed-transactions.js';
import { cursorOf, keyOfCursor } from '../../typed-transactions.js';

type List = ListOptions<Uint8Array>;
type Read = (list: List) => Promise<OperationResult>;

/** Leaves 4 KiB for the other headers. */
const maxQueryBytes = 12 << 10;
const minCursorBytes = 128;

export async function shortCursor(cursor: string, list: List, read: Read): Promise<string> {
  const bounds = [list.prefix, list.start, list.end].map((bound) => (bound ? toKey(bound) : ''));
  const used = bounds.join('').replace(/[^\w.-]/g, '%00').length;
  const room = Math.max(minCursorBytes, maxQueryBytes - used);
  if (cursor.length <= room) return cursor;
  const last = keyOfCursor(cursor);
  const head = last.slice(list.prefix?.length).slice(0, room / 2);
  const [next] = (await read({ ...list, cursor, limit: 1 })).entries;
  const hash = hashOf(toBytes(last));
  return [cursorOf(head), hash, next ? hashOf(next.key) : hash].join('.');
}

/**
 * Replaces a short cursor by its position. If both of its keys are deleted, the list continues at
 * the first key with its head, so that it skips none. It may then repeat keys.
 */
export async function continued(list: List, read: Read): Promise<List> {
  const [, head, last, next] =
    /^(k[\w-]*)\.([\w-]{22})\.([\w-]{22})$/.exec(list.cursor ?? '') ?? [];
  if (head === undefined) return list;
  const common = (list.prefix ? toKey(list.prefix) : '') + keyOfCursor(head);
  const from = (start: Key, end: Key): List => {
    if (list.reverse) return { ...list, cursor: end === allKeys.end ? null : cursorOf(end) };
    const isLater = list.start === undefined || start > toKey(list.start);
    return { ...list, cursor: null, start: isLater ? toBytes(start) : list.start };
  };
  for (let cursor: string | null = null; ;) {
    const { entries, hasMore } = await read({
      ...list,
      prefix: toBytes(common),
      limit: 1000,
      cursor,
    });
    for (const { key } of entries) {
      const hash = hashOf(key);
      if (hash === last) return { ...list, cursor: cursorOf(toKey(key)) };
      if (hash === next) return from(toKey(key), keyAfter(toKey(key)));
    }
    const final = entries.at(-1);
    if (!hasMore || final === undefined) return from(common, withPrefix(common).end);
    cursor = cursorOf(toKey(final.key));
    await setImmediate();
  }
}

function hashOf(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('base64url').slice(0, 22);
}
