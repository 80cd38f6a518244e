/** Lets queries read one revision over several turns, while the node applies later ones. */
import type { Subscription } from 'rxjs';
import type { Key, Overlay, Range, StoredRecord } from '../../store/internal.js';
import { addedBy, bytesPerKey, newOverlay, scanWith } from '../../store/internal.js';
import type { AppState } from '../data/app-state.js';
import type { Reads } from '../data/reader.js';
import { Reader } from '../data/reader.js';

/** Beyond this, the queries that are under way start again. */
const maxBytes = 32 << 20;

export class EarlierState {
  /** The earlier record of each key that has changed. */
  readonly replaced: Overlay = newOverlay();
  readonly recording: Subscription;
  private bytes = 0;

  /** Calls `onFull` when it holds more than 32 MiB. */
  constructor({ store }: AppState, onFull: () => void) {
    this.recording = store.commit$.subscribe(({ changes }) => {
      for (const { key, old } of changes) {
        if (this.replaced.has(key)) continue;
        this.replaced.set(key, { record: old && old.slice() });
        this.bytes += bytesPerKey + key.length + (old?.length ?? 0);
        if (this.bytes > maxBytes) return onFull();
      }
    });
  }

  hasReplaced({ keys, ranges }: Reads): boolean {
    const { replaced } = this;
    const isHit = ({ start, end }: Range): boolean => {
      const [first] = replaced.entries(start);
      return first !== undefined && first[0] < end;
    };
    return replaced.size > 0 && (ranges.some(isHit) || keys.some((key) => replaced.has(key)));
  }
}

export class EarlierReader extends Reader {
  constructor(
    state: AppState,
    private readonly replaced: Overlay,
  ) {
    super(state);
  }

  override count(range: Range): number {
    return super.count(range) + addedBy(this.replaced, this.state.mapOf(range.start), range);
  }

  protected override find(key: Key): StoredRecord | null {
    const old = this.replaced.get(key);
    return old === undefined ? super.find(key) : old.record;
  }

  protected override scan(range: Range, isReversed: boolean): Iterable<StoredRecord> {
    return scanWith(this.replaced, this.state.mapOf(range.start), range, isReversed);
  }
}
