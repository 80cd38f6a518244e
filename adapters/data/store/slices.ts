/** Runs work that may be slow in time slices, so that heartbeats come in between. */
import type { SchedulerLike, Subscription, TimestampProvider } from 'rxjs';

/** A few slices in a row still fit between two heartbeats. */
export const sliceMs = 10;

/** The time for one stretch of work. Check `isOver` between its steps. */
export class TimeSlice {
  private readonly begin: number;

  constructor(
    private readonly clock: TimestampProvider,
    private readonly lengthMs: number = sliceMs,
  ) {
    this.begin = clock.now();
  }

  get spentMs(): number {
    return this.clock.now() - this.begin;
  }

  get isOver(): boolean {
    return this.spentMs > this.lengthMs;
  }
}

/** It must not throw. A long job stops when its slice is over, and queues itself again. */
type Job = (slice: TimeSlice) => void;

/** A queue of jobs. It gets one slice in each turn of the scheduler. */
export class Slices {
  /** A job that waits already keeps its place. */
  private readonly waiting = new Set<Job>();
  private next: Subscription | null = null;
  private isRunning = false;
  private spentMs = 0;
  private pausedUntil = -Infinity;

  /** `pauseMsAfter`: the pause after a slice of this length. Default: none. */
  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly pauseMsAfter: (spentMs: number) => number = () => 0,
  ) {}

  /** Runs the job now, unless others wait or the slice is over. */
  run(job: Job): void {
    if (this.isRunning || this.next !== null || this.spentMs > sliceMs) this.runLater(job);
    else this.spentMs += this.time(job);
  }

  runLater(job: Job): void {
    this.waiting.add(job);
    this.schedule();
  }

  cancel(job: Job): void {
    if (!this.waiting.delete(job) || this.waiting.size > 0) return;
    this.next?.unsubscribe();
    this.next = null;
  }

  private schedule(): void {
    const { scheduler } = this;
    if (this.isRunning || this.waiting.size === 0) return;
    const delayMs = Math.max(this.pausedUntil - scheduler.now(), 0);
    this.next ??= scheduler.schedule(() => {
      this.next = null;
      this.spentMs = this.time((slice) => this.runWaiting(slice));
    }, delayMs);
  }

  /** Jobs that are queued meanwhile wait for the next turn. */
  private runWaiting(slice: TimeSlice): void {
    let left = this.waiting.size;
    for (const job of this.waiting) {
      this.waiting.delete(job);
      job(slice);
      left -= 1;
      if (left === 0 || slice.isOver) return;
    }
  }

  private time(job: Job): number {
    const slice = new TimeSlice(this.scheduler);
    this.isRunning = true;
    job(slice);
    this.isRunning = false;
    const { spentMs } = slice;
    const pauseMs = this.pauseMsAfter(spentMs);
    this.pausedUntil = pauseMs > 0 ? this.scheduler.now() + pauseMs : -Infinity;
    this.schedule();
    return spentMs;
  }
}
