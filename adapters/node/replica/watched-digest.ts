/** Keeps a digest of the state while clients watch it, so that they can check their own state. */
import { Subscription } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { currentScheduler } from '../../clock/internal.js';
import { StateDigest } from './state/state-digest.js';
import type { ChangeSource } from './requests/changes.js';

export interface DigestAt {
  readonly index: LogIndex;
  readonly digest: number;
}

/** All clients of a node share one. Applying a command never waits for it. */
export class WatchedDigest {
  private digest = new StateDigest();
  private last: DigestAt | null = null;
  private nextSlice = Subscription.EMPTY;
  private isUpdating = false;
  private clients = 0;

  /** `state`: returns the one at `appliedIndex`. */
  constructor(
    private readonly node: Pick<ChangeSource, 'appliedIndex' | 'recent'>,
    private readonly state: () => unknown,
  ) {}

  open(): void {
    this.clients += 1;
  }

  /** After the last client, no work goes on, and no old state is kept. */
  close(): void {
    this.clients -= 1;
    if (this.clients > 0) return;
    this.nextSlice.unsubscribe();
    this.isUpdating = false;
    this.digest = new StateDigest();
    this.last = null;
  }

  /**
   * Returns the newest digest, after a first slice of its update to the current state. If the
   * update needs more slices, it notifies `recent` at its end.
   */
  newest(): DigestAt | null {
    const index = this.node.appliedIndex;
    if (!this.isUpdating && this.last?.index !== index) {
      this.advance(this.digest.update(this.state()), index);
    }
    return this.last;
  }

  private advance(slices: Iterator<void>, index: LogIndex): void {
    try {
      this.isUpdating = slices.next().done !== true;
    } catch {
      // No state of a client matches then. It asks for a snapshot, whose error names the cause.
      this.digest = new StateDigest();
      this.isUpdating = false;
    }
    if (!this.isUpdating) {
      this.last = { index, digest: this.digest.value };
      return;
    }
    this.nextSlice = currentScheduler().schedule(() => {
      this.advance(slices, index);
      if (!this.isUpdating) this.node.recent.notify();
    });
  }
}
