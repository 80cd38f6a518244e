/**
 * A range as it was at one moment, read in steps while the map changes. It keeps only the old
 * records that were changed before it has read them.
 */
import type { Key, Range } from './keys.js';
import { contains, keyAfter } from './keys.js';
import type { Overlay } from './overlay.js';
import { scanWith } from './overlay.js';
import type { StoredRecord } from './record.js';
import { keyOf } from './record.js';
import { newTree } from './engine/tree.js';
import type { Listener, Records } from './records.js';

export const stepBytes = 256 << 10;

/** The memory of a kept record, without its bytes. */
const keptOverheadBytes = 256;

/** The listeners of each map that belong to frozen ranges. */
const readers = new WeakMap<Records, Set<Listener>>();

export class FrozenRange {
  isRead = false;
  private map: Records | null;
  private readonly kept: Overlay = newTree();
  private keptBytes = 0;
  private readonly listener: Listener;

  /** `maxKeptBytes` is divided among all readers of the map. Beyond its part, `next` throws. */
  constructor(
    map: Records,
    private rest: Range,
    private readonly maxKeptBytes = Infinity,
  ) {
    this.map = map;
    this.listener = weakListener(new WeakRef(this), map);
    map.listeners.add(this.listener);
    readers.set(map, (readers.get(map) ?? new Set<Listener>()).add(this.listener));
  }

  /** The next records, which are valid until the next change. */
  next(maxCount: number): StoredRecord[] {
    if (this.map === null) throw new Error('the client reads the current values too slowly');
    const step: StoredRecord[] = [];
    const isLate = this.map.beginStep?.();
    let bytes = 0;
    for (const record of scanWith(this.kept, this.map, this.rest)) {
      if (step.length === maxCount || bytes >= stepBytes || (step.length > 0 && isLate?.())) {
        this.advance(keyAfter(keyOf(step.at(-1) as StoredRecord)));
        return step;
      }
      step.push(record);
      bytes += record.length;
    }
    this.isRead = true;
    this.release();
    return step;
  }

  release(): void {
    if (this.map !== null) removeReader(this.map, this.listener);
    this.map = null;
    this.kept.clear();
  }

  needs(key: Key): boolean {
    return contains(this.rest, key) && !this.kept.has(key);
  }

  onChange(key: Key, old: StoredRecord | null): void {
    if (!this.needs(key)) return;
    this.kept.set(key, { record: old && old.slice() });
    this.keptBytes += memoryOf(key, old);
    const count = (this.map && readers.get(this.map)?.size) ?? 0;
    if (this.keptBytes * count > this.maxKeptBytes) this.release();
  }

  private advance(start: Key): void {
    this.rest = { start, end: this.rest.end };
    for (const [key, { record }] of this.kept.getRange('', start)) {
      this.keptBytes -= memoryOf(key, record);
      this.kept.delete(key);
    }
  }
}

function removeReader(map: Records, listener: Listener): void {
  map.listeners.delete(listener);
  readers.get(map)?.delete(listener);
}

function memoryOf(key: Key, record: StoredRecord | null): number {
  return keptOverheadBytes + key.length + (record?.length ?? 0);
}

/** A generator that was never started can't release its range. */
function weakListener(reference: WeakRef<FrozenRange>, map: Records): Listener {
  const listener: Listener = (key, old) => {
    const range = reference.deref();
    if (range === undefined) removeReader(map, listener);
    else range.onChange(key, old);
  };
  const needsValue = (key: Key): boolean => reference.deref()?.needs(key) === true;
  return Object.assign(listener, { needsValue });
}
