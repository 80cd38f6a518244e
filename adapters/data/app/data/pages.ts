/**
 * Cuts a selection into pages. A cursor is a place between two keys, so adjacent pages have each
 * record once, whatever is written.
 */
import type { Key, Range, StoredRecord } from '../../store/internal.js';
import { allKeys, intersect, keyOf } from '../../store/internal.js';
import { AppError, codes } from '../wire/errors.js';
import { isPageSize, pageSizes } from '../wire/frames.js';
import type { Page, PageRequest } from '../wire/page.js';
import type { Cipher } from './cursors.js';
import { keyOfText } from './layout.js';
import type { Reader } from './reader.js';

export interface List {
  readonly reader: Pick<Reader, 'list'>;
  readonly cipher: Cipher;
  readonly range: Range;
  readonly isReversed: boolean;
  /** Of all its keys. Cursors leave it out, because a deploy may renumber the indexes. */
  readonly prefix: Key;
  /** What the rest of a key means. */
  readonly order: string;
  /** What selects it among the lists of that order. Pages get only a digest of this. */
  readonly identity: Key;
}

const maxSplits = 8;
/** Two cursors must fit into a frame. */
const maxCursorBytes = 4096;

/** Throws an AppError for a cursor of another list. */
export function pageOf(list: List, request: PageRequest): Page<StoredRecord> {
  if (!isPageSize(request?.size)) {
    throw new TypeError(`page needs the page of the context, or a size of 1 to ${pageSizes.most}`);
  }
  const { size, after, until } = request;
  const read = (
    from: string | undefined,
    to: PageRequest['until'],
    limit: number,
  ): StoredRecord[] => {
    const keys = [from, to].map((each) =>
      typeof each === 'string' ? keyAt(list, each) : undefined,
    );
    const [start = allKeys.start, end = allKeys.end] = list.isReversed ? keys.reverse() : keys;
    return list.reader.list(intersect(list.range, { start, end }), list.isReversed, limit);
  };
  // It repeats only between records whose indexed values are very long, and begin alike.
  for (let limit = until === undefined ? size : size + pageSizes.growth; ; limit *= 2) {
    const found = read(after, until, limit + 1);
    const isCut = found.length > limit;
    const end = isCut ? cursorBefore(list, found, limit) : (until ?? null);
    if (end === undefined) continue;
    const items = found.slice(0, limit);
    const hasMore = isCut || (end !== null && read(end, null, 1).length > 0);
    const splits = splitsOf(list, items, Math.max(size, pageSizes.usual));
    const cursors = { end, count: items.length, splits, list: idOf(list) };
    return { items, hasMore, cursors };
  }
}

function splitsOf(list: List, records: readonly StoredRecord[], size: number): string[] {
  const parts = Math.min(Math.floor(records.length / size), maxSplits);
  return Array.from({ length: parts - 1 }, (_, at) =>
    cursorBefore(list, records, Math.floor(((at + 1) * records.length) / parts)),
  ).filter((cursor) => cursor !== undefined);
}

/** The shortest one. Undefined: that is too long. */
function cursorBefore(
  list: List,
  records: readonly StoredRecord[],
  at: number,
): string | undefined {
  const [low = '', high = ''] = records
    .slice(at - 1, at + 1)
    .map(keyOf)
    .sort();
  let common = list.prefix.length;
  while (low[common] === high[common]) common += 1;
  const place = high.slice(list.prefix.length, common + 1);
  return place.length > maxCursorBytes ? undefined : list.cipher.encrypt(tagOf(list), place);
}

function keyAt(list: List, cursor: string): Key {
  try {
    return list.prefix + list.cipher.decrypt(tagOf(list), cursor);
  } catch {
    throw new AppError(codes.invalid, 'the cursor is not of this list: begin at its first page');
  }
}

/** It is not a part of each cursor, because a list that changes keeps its first page meanwhile. */
function idOf(list: List): string {
  return list.cipher.digest(tagOf(list), list.identity);
}

function tagOf({ order, isReversed }: List): string {
  return keyOfText(order) + (isReversed ? '-' : '+');
}
