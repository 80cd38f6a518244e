/**
 * Limits the batches of a node that are under way. The limit falls with each batch that a busy
 * leader returns, and rises with each other one, so that few batches are sent in vain.
 */
import type { SchedulerLike } from 'rxjs';

const batches = { least: 16, most: 1024 };

type Send = () => void;

export class BatchSlots {
  private readonly taken = new Set<Send>();
  private readonly waiting = new Set<Send>();
  private limit = batches.most;
  private isScheduled = false;

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Calls `send` when it has a slot, in the order of the requests. */
  request(send: Send): void {
    if (this.waiting.size > 0 || this.taken.size >= this.limit) return void this.waiting.add(send);
    this.taken.add(send);
    send();
  }

  onAnswer(isReturned: boolean): void {
    const limit = this.limit + (isReturned ? -4 : 1);
    this.limit = Math.min(Math.max(limit, batches.least), batches.most);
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
      if (this.taken.size >= this.limit) return;
      this.waiting.delete(send);
      this.taken.add(send);
      send();
    }
  }
}
