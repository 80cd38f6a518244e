import type { SchedulerAction, SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';

/**
 * Virtual time in frames of 1 ms. The check schedules millions of tasks, and the
 * `VirtualTimeScheduler` of RxJS sorts its queue for each. A task can't reschedule itself.
 */
export class Frames implements SchedulerLike {
  private frame = 0;
  private readonly due = new Map<number, (() => void)[]>();

  now(): number {
    return this.frame;
  }

  /** Tasks of one frame run in the order in which they were added. */
  at(ms: number, task: () => void): void {
    const frame = Math.max(this.frame, Math.ceil(ms));
    const tasks = this.due.get(frame);
    if (tasks === undefined) this.due.set(frame, [task]);
    else tasks.push(task);
  }

  schedule<T>(work: (this: SchedulerAction<T>, state: T) => void, ms = 0, state?: T): Subscription {
    const action = new Subscription() as SchedulerAction<T>;
    this.at(this.frame + ms, () => {
      if (!action.closed) work.call(action, state as T);
    });
    return action;
  }

  /** Runs the tasks of all frames before `endMs`. */
  runUntil(endMs: number): void {
    for (; this.frame < endMs; this.frame += 1) {
      const tasks = this.due.get(this.frame);
      if (tasks === undefined) continue;
      for (const task of tasks) task();
      this.due.delete(this.frame);
    }
  }
}
