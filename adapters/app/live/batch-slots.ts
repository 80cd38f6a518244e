/**
 * Limits the batches of a node that are under way. A busy leader returns batches, and without this
 * limit, sending them again would take all its time.
 */
import type { SchedulerLike } from 'rxjs';

const maxBatches = 1024;

type Send = () => void;

export class BatchSlots {
  private readonly taken = new Set<Send>();
  private readonly waiting = new Set<Send>();
  private isScheduled = false;

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Calls `send` when it has a slot, in the order of the requests. */
  request(send: Send): void {
    if (this.waiting.size > 0 || this.taken.size >= maxBatches) return void this.waiting.add(send);
    this.taken.add(send);
    send();
  }

  /** Frees its slot, or ends its wait. */
  release(send: Send): void {
    if (!this.taken.delete(send)) this.waiting.delete(send);
    if (this.waiting.size === 0 || this.isScheduled) return;
    this.isScheduled = true;
    this.scheduler.schedule(() => this.fill());
  }

  private fill(): void {
    this.isScheduled = false;
    for (const send of this.waiting) {
      if (this.taken.size >= maxBatches) return;
      this.waiting.delete(send);
      this.taken.add(send);
      send();
    }
  }
}
