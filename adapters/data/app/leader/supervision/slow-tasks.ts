/** Notes which tasks block their leader, so that their next attempts are announced. */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { interval, Observable } from 'rxjs';
import type { Reader } from '../../data/reader.js';
import type { Runtime } from '../../run/runtime.js';
import { taskTimes } from '../../wire/time-limits.js';
import type { Timer } from '../commands/context.js';
import type { Draft } from '../draft.js';
import { hasEndedInOrder } from './orderly-ends.js';
import { pageOf, queueOf } from '../background/timer-queue.js';

/** A name is announced until it has run this often without blocking. */
const quickRuns = 20;

/** Whether an orderly stop or hand-over has interrupted the last attempt. */
export function isExcused(reader: Reader, { claim, at }: Timer): boolean {
  return claim?.until === at && hasEndedInOrder(reader, claim.term);
}

/** How many attempts in a row have lost their leader. An older record has no `claim`. */
export function lostAttempts(reader: Reader, timer: Timer): number {
  const { claim, at, attempts, error } = timer;
  if (claim?.until === at) return claim.lost + Number(!isExcused(reader, timer));
  return Number(attempts > 0 && error === undefined);
}

/** For one term of a leader. */
export class SlowTasks {
  /** For each name: how many more runs are announced. */
  private readonly names = new Map<string, number>();
  private isFirst = true;

  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly timed: Runtime['timed'],
  ) {}

  mayBlock(draft: Draft, timer: Timer): boolean {
    if (this.isFirst) this.suspectInterrupted(draft);
    return lostAttempts(draft, timer) > 0 || this.names.has(timer.name);
  }

  /** Notes whether the event loop was blocked during an attempt, by whatever code. */
  watch<T>({ name }: Timer): MonoTypeOperatorFunction<T> {
    const { names, scheduler } = this;
    return (attempt$) =>
      new Observable((subscriber) => {
        let last = scheduler.now();
        // The start of the attempt has its own warning.
        let hasStarted = false;
        const probe = (): void => {
          const ms = scheduler.now() - last;
          last += ms;
          if (ms <= taskTimes.blockedMs) return;
          names.set(name, quickRuns + 1);
          if (hasStarted) this.timed(`task ${name}, or other code during it,`, ms);
        };
        subscriber.add(() => {
          probe();
          const left = (names.get(name) ?? 0) - 1;
          if (left > 0) names.set(name, left);
          else names.delete(name);
        });
        attempt$.subscribe(subscriber);
        probe();
        hasStarted = true;
        return interval(taskTimes.probeMs, scheduler).subscribe(probe);
      });
  }

  /** One of the tasks that the last leader ran may have deposed it. */
  private suspectInterrupted(draft: Draft): void {
    this.isFirst = false;
    for (const [, timer] of pageOf(draft, queueOf(draft, 'task').range({ gt: draft.now }))) {
      if (lostAttempts(draft, timer) > 0) this.names.set(timer.name, 1);
    }
  }
}
