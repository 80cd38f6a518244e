/** Reads a map as if some of its records were different. */
import type { Range } from './keys.js';
import { contains } from './keys.js';
import type { OrderedMap } from './engine/ordered-map.js';
import type { StoredRecord } from './record.js';
import { compareAt } from './record.js';
import type { Tree } from './engine/tree.js';

/** Null hides a key. */
export type Overlay = Tree<{ readonly record: StoredRecord | null }>;

export function* scanWith(
  overlay: Overlay,
  map: OrderedMap,
  range: Range,
  isReversed = false,
): Generator<StoredRecord, void> {
  const records = map.scan(range, isReversed);
  const changes = isReversed
    ? overlay.entriesReversed(range.end, undefined, true)
    : overlay.entries(range.start);
  let next = records.next();
  for (const [key, { record }] of changes) {
    if (!contains(range, key)) break;
    for (; next.done !== true; next = records.next()) {
      const order = compareAt(next.value, 0, key) * (isReversed ? -1 : 1);
      if (order > 0) break;
      if (order < 0) yield next.value;
    }
    if (record !== null) yield record;
  }
  if (next.done !== true) yield next.value;
  yield* records;
}
