/** Reads a map as if some of its records were different. */
import { newTree } from './engine/tree.js';
import type { Range } from './keys.js';
import { contains } from './keys.js';
import type { StoredRecord } from './record.js';
import { compareAt } from './record.js';
import type { Tree } from './engine/tree.js';
import type { Records } from './records.js';

interface Replacement {
  /** Null hides the key. */
  readonly record: StoredRecord | null;
}

export type Overlay<Entry extends Replacement = Replacement> = Tree<Entry>;

export function newOverlay<Entry extends Replacement = Replacement>(): Overlay<Entry> {
  return newTree();
}

/** How many more records the range has with the overlay. */
export function addedBy(overlay: Overlay, map: Records, { start, end }: Range): number {
  let count = 0;
  overlay.forRange(start, end, false, (key, { record }) => {
    count += Number(record !== null) - Number(map.get(key) !== null);
  });
  return count;
}

export function* scanWith(
  overlay: Overlay,
  map: Records,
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
