/** Finds the queries that have read a key, without visiting all others. */
import type { Key, Range } from '../../store/internal.js';
import { contains } from '../../store/internal.js';
import type { Reads } from '../data/reader.js';

/** Limits the lookups for one key. */
const maxPrefixLength = 128;

export class Dependencies<Query> {
  private readonly byKey = new Map<Key, Set<Query>>();
  /** Ranges, by the prefix that all their keys have. The outer map is by the length of that. */
  private readonly byPrefix = new Map<number, Map<Key, Map<Query, Range[]>>>();

  add(query: Query, { keys, ranges }: Reads): void {
    for (const key of keys) entryOf(this.byKey, key, new Set()).add(query);
    for (const range of ranges) {
      const prefix = commonPrefix(range);
      const prefixes = entryOf(this.byPrefix, prefix.length, new Map<Key, Map<Query, Range[]>>());
      entryOf(entryOf(prefixes, prefix, new Map<Query, Range[]>()), query, []).push(range);
    }
  }

  remove(query: Query, { keys, ranges }: Reads): void {
    for (const key of keys) removeFrom(this.byKey, key, query);
    for (const prefix of ranges.map(commonPrefix)) {
      const prefixes = this.byPrefix.get(prefix.length);
      if (prefixes !== undefined) removeFrom(prefixes, prefix, query);
      if (prefixes?.size === 0) this.byPrefix.delete(prefix.length);
    }
  }

  /** `visit` may remove its query. */
  forReadersOf(key: Key, visit: (query: Query) => void): void {
    this.byKey.get(key)?.forEach(visit);
    for (const [length, prefixes] of this.byPrefix) {
      prefixes.get(key.slice(0, length))?.forEach((ranges, query) => {
        if (ranges.some((range) => contains(range, key))) visit(query);
      });
    }
  }
}

function commonPrefix({ start, end }: Range): Key {
  const most = Math.min(start.length, maxPrefixLength);
  let length = 0;
  while (length < most && start[length] === end[length]) length += 1;
  return start.slice(0, length);
}

function entryOf<K, Value>(map: Map<K, Value>, key: K, empty: NoInfer<Value>): Value {
  const found = map.get(key);
  if (found === undefined) map.set(key, empty);
  return found ?? empty;
}

function removeFrom<Query>(
  map: Map<Key, Set<Query> | Map<Query, unknown>>,
  key: Key,
  query: Query,
): void {
  const queries = map.get(key);
  if (queries?.delete(query) === true && queries.size === 0) map.delete(key);
}
