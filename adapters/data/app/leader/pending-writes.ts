/** The newest write of each key that the leader has proposed, and not applied yet. */
import type { Key, Overlay, StoredRecord } from '../../store/internal.js';
import { newOverlay } from '../../store/internal.js';

interface Pending {
  readonly record: StoredRecord | null;
}

/** Most commands read single keys, so writes are sorted only when a command reads a range. */
export class PendingWrites {
  /** They hide those of the overlay. */
  private readonly unsorted = new Map<Key, Pending>();
  private readonly overlay: Overlay = newOverlay();

  get(key: Key): Pending | undefined {
    return this.unsorted.get(key) ?? this.overlay.get(key);
  }

  set(key: Key, write: Pending): void {
    this.unsorted.set(key, write);
  }

  delete(key: Key): void {
    this.unsorted.delete(key);
    if (this.overlay.size > 0) this.overlay.delete(key);
  }

  /** Valid until the next change. */
  sorted(): Overlay {
    for (const [key, write] of this.unsorted) this.overlay.set(key, write);
    this.unsorted.clear();
    return this.overlay;
  }
}
