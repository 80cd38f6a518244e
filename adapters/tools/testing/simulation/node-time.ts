/** Virtual time: an event queue for the whole run, and a clock and an event loop for each node. */
import type { SchedulerAction, SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';

type Task = Pick<Job, 'work'>;

type Work<T> = (this: SchedulerAction<T>, state?: T) => void;

/**
 * The clock and the event loop of one node. The clock has its own rate. While the node is paused,
 * its timers and messages wait, and run in their order when it resumes.
 */
export class NodeTime implements SchedulerLike {
  /** Active timers. A node that has ended must have none. */
  timers = 0;
  private rate = 1;
  private paused = false;
  private backlog: Task[] = [];
  private origin = 0;
  private since = 0;

  constructor(private readonly time: VirtualTime) {}

  now(): number {
    return this.origin + (this.time.now - this.since) * this.rate;
  }

  /** A rate of 2 lets the clock run twice as fast as virtual time. */
  setRate(rate: number): void {
    this.origin = this.now();
    this.since = this.time.now;
    this.rate = rate;
  }

  get isPaused(): boolean {
    return this.paused;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    const { backlog } = this;
    this.backlog = [];
    for (const late of backlog) this.time.after(0, () => this.run(late));
  }

  /** Drops the backlog of a node that has ended. */
  end(): void {
    this.backlog = [];
    this.paused = false;
  }

  /** Runs work in the node's event loop: now, or when the node resumes. */
  enter(work: () => void): void {
    if (this.paused) this.backlog.push({ work });
    else work();
  }

  schedule<T>(work: Work<T>, delayMs = 0, state?: T): Subscription {
    return new NodeAction(this, work).schedule(state, delayMs);
  }

  /** Runs work after a delay of the node's clock. To cancel it, set `work` of the task to null. */
  after(delayMs: number, work: () => void): Task {
    const task: Task = this.time.after(delayMs / this.rate, () => {
      if (this.paused) this.postpone(task, work);
      else work();
    });
    return task;
  }

  private postpone(task: Task, work: () => void): void {
    task.work = work;
    this.backlog.push(task);
  }

  private run(task: Task): void {
    if (task.work === null) return;
    const { work } = task;
    task.work = null;
    if (this.paused) this.postpone(task, work);
    else work();
  }
}

/**
 * Like the actions of RxJS schedulers: closed after it has run, unless it schedules itself again.
 */
class NodeAction<T> extends Subscription implements SchedulerAction<T> {
  private task: Task | null = null;

  constructor(
    private readonly time: NodeTime,
    private readonly work: Work<T>,
  ) {
    super();
  }

  override unsubscribe(): void {
    this.cancel();
    super.unsubscribe();
  }

  schedule(state?: T, delayMs = 0): Subscription {
    if (this.closed) return this;
    this.cancel();
    this.time.timers += 1;
    this.task = this.time.after(delayMs, () => this.run(state));
    return this;
  }

  private cancel(): void {
    if (this.task === null) return;
    this.task.work = null;
    this.task = null;
    this.time.timers -= 1;
  }

  private run(state?: T): void {
    this.task = null;
    this.time.timers -= 1;
    this.work(state);
    if (this.task === null) this.unsubscribe();
  }
}

/** Work at a moment. `work` is null once it is done or cancelled. */
export interface Job {
  readonly at: number;
  readonly order: number;
  work: (() => void) | null;
}

/** Time jumps from one event to the next. Events of the same moment run in the order of `after`. */
export class VirtualTime {
  /** Milliseconds, rounded to microseconds, so that sums do not depend on their order. */
  now = 0;
  private order = 0;
  /** A binary heap, ordered by `isBefore`. */
  private readonly jobs: Job[] = [];

  after(delayMs: number, work: () => void): Job {
    const at = Math.round((this.now + Math.max(0, delayMs)) * 1000) / 1000;
    const job: Job = { at, order: (this.order += 1), work };
    const { jobs } = this;
    let place = jobs.length;
    jobs.push(job);
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const above = jobs[parent] as Job;
      if (!isBefore(job, above)) break;
      jobs[place] = above;
      place = parent;
    }
    jobs[place] = job;
    return job;
  }

  /** Runs the next event. False if there is none. */
  step(): boolean {
    for (let job = this.take(); job !== undefined; job = this.take()) {
      const { work } = job;
      if (work === null) continue;
      job.work = null;
      this.now = job.at;
      work();
      return true;
    }
    return false;
  }

  private take(): Job | undefined {
    const { jobs } = this;
    const first = jobs[0];
    const last = jobs.pop();
    if (first === undefined || last === undefined || first === last) return first;
    let place = 0;
    for (;;) {
      let child = 2 * place + 1;
      if (child >= jobs.length) break;
      const right = child + 1;
      if (right < jobs.length && isBefore(jobs[right] as Job, jobs[child] as Job)) child = right;
      const below = jobs[child] as Job;
      if (!isBefore(below, last)) break;
      jobs[place] = below;
      place = child;
    }
    jobs[place] = last;
    return first;
  }
}

function isBefore(a: Job, b: Job): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
