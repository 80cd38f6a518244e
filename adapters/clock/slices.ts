/** Runs jobs that may be slow in slices, so that heartbeats come in between. */
import type { SchedulerLike } from 'rxjs';

const sliceMs = 10;

export class Slices {
  /** A job that waits already keeps its place. */
  private readonly waiting = new Set<() => void>();
  private isScheduled = false;
  private isRunning = false;
  private spentMs = 0;

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Runs the job now, unless others wait or the slice is over. It must not throw. */
  run(job: () => void): void {
    if (this.isRunning || this.isScheduled || this.spentMs > sliceMs) this.runLater(job);
    else this.time(job);
  }

  runLater(job: () => void): void {
    this.waiting.add(job);
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.scheduler.schedule(() => this.nextSlice());
  }

  private nextSlice(): void {
    this.spentMs = 0;
    for (const job of this.waiting) {
      if (this.spentMs > sliceMs) return void this.scheduler.schedule(() => this.nextSlice());
      this.waiting.delete(job);
      this.time(job);
    }
    this.isScheduled = false;
  }

  private time(job: () => void): void {
    const begin = this.scheduler.now();
    this.isRunning = true;
    job();
    this.isRunning = false;
    this.spentMs += this.scheduler.now() - begin;
  }
}
