/** Lets queries read one revision over several turns, while the node applies later ones. */
import { Subscription } from 'rxjs';
import type { Key, Range } from '../../store/keys.js';
import type { Listener } from '../../store/engine/ordered-map.js';
import { bytesPerKey } from '../../store/engine/ordered-map.js';
import type { StoredRecord } from '../../store/record.js';
import { keyOf } from '../../store/record.js';
import { newTree } from '../../store/engine/tree.js';
import type { AppState } from '../data/app-state.js';
import { Reader } from '../data/reader.js';

const maxBytes = 32 << 20;

export class EarlierState {
  /** The earlier record of each key that has changed. */
  readonly replaced = newTree<StoredRecord | null>();
  readonly recording = new Subscription();
  private bytes = 0;

  /** Calls `onFull` when it holds more than 32 MiB. */
  constructor(state: AppState, onFull: () => void) {
    const keep: Listener = (key, old) => {
      if (this.replaced.has(key)) return;
      this.replaced.set(key, old && old.slice());
      this.bytes += bytesPerKey + key.length + (old?.length ?? 0);
      if (this.bytes > maxBytes) onFull();
    };
    // The records, and the indexes.
    for (const { listeners } of [state.mapOf(''), state.mapOf('#')]) {
      listeners.add(keep);
      this.recording.add(() => listeners.delete(keep));
    }
  }
}

export class EarlierReader extends Reader {
  constructor(
    state: AppState,
    private readonly replaced: EarlierState['replaced'],
  ) {
    super(state);
  }

  override count(range: Range): number {
    let count = super.count(range);
    for (const [key, old] of this.replaced.getRange(range.start, range.end)) {
      count += Number(old !== null) - Number(super.find(key) !== null);
    }
    return count;
  }

  protected override find(key: Key): StoredRecord | null {
    const old = this.replaced.get(key);
    return old === undefined ? super.find(key) : old;
  }

  protected override *scan(range: Range, isReversed: boolean): Iterable<StoredRecord> {
    const olds = this.replaced.getRange(range.start, range.end).flatMap(([, old]) => old ?? []);
    if (!isReversed) olds.reverse();
    let old = olds.pop();
    for (const record of super.scan(range, isReversed)) {
      const key = keyOf(record);
      for (; old && keyOf(old) < key !== isReversed; old = olds.pop()) yield old;
      if (!this.replaced.has(key)) yield record;
    }
    for (; old; old = olds.pop()) yield old;
  }
}
