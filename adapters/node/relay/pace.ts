/** Limits the bytes a second of one room by pausing its senders. TCP then slows them down. */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';

export interface Sender {
  pause(): void;
  resume(): void;
}

/** A token bucket that holds the bytes of one second. */
export class Pace {
  private allowance: number;
  private filledAt: number;
  private readonly paused = new Set<Sender>();
  private timer = Subscription.EMPTY;

  constructor(
    private readonly bytesPerSecond: number,
    private readonly scheduler: SchedulerLike,
  ) {
    this.allowance = bytesPerSecond;
    this.filledAt = scheduler.now();
  }

  /** Counts bytes that were sent. Beyond the allowance, pauses the sender until they are paid. */
  charge(sender: Sender, bytes: number): void {
    this.fill();
    this.allowance -= bytes;
    if (this.allowance >= 0 || this.paused.has(sender)) return;
    this.paused.add(sender);
    if (this.timer.closed) this.wait();
    sender.pause();
  }

  remove(sender: Sender): void {
    this.paused.delete(sender);
    if (this.paused.size === 0) this.timer.unsubscribe();
  }

  private fill(): void {
    const now = this.scheduler.now();
    const earned = ((now - this.filledAt) * this.bytesPerSecond) / 1000;
    this.allowance = Math.min(this.bytesPerSecond, this.allowance + earned);
    this.filledAt = now;
  }

  private wait(): void {
    const waitMs = Math.ceil((-this.allowance * 1000) / this.bytesPerSecond);
    this.timer = this.scheduler.schedule(() => this.onTimer(), waitMs);
  }

  /** A paused socket still delivers what it has read, so the excess can grow during the wait. */
  private onTimer(): void {
    this.timer.unsubscribe();
    this.fill();
    if (this.allowance < 0) return this.wait();
    for (const sender of this.paused) sender.resume();
    this.paused.clear();
  }
}
