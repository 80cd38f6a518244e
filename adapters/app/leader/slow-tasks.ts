/**
 * Announces the tasks that may block their leader. A task can compute after any `await`, so its
 * announcement lasts for the whole attempt.
 */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { interval, Observable } from 'rxjs';
import type { Term } from '../../../lib/position.js';
import { ownKeys } from '../data/layout.js';
import type { Runtime } from '../runtime.js';
import { plainValues } from '../users.js';
import type { Timer } from './context.js';
import type { Draft } from './draft.js';
import { pageOf, queueOf } from './timer-queue.js';

const tickMs = 100;
/** A longer time between two ticks is a blocked event loop. */
const blockedMs = 300;
/** A name is announced until it has run this often without one. */
const quickRuns = 20;

/** How many attempts in a row have had no outcome. An older record has no `claim`. */
export function lostAttempts({ claim, at, attempts, error }: Timer): number {
  if (claim?.until === at) return claim.lost + 1;
  return Number(attempts > 0 && error === undefined);
}

/** For one term of a leader. */
export class SlowTasks {
  /** For each name: how many more runs are announced. */
  private readonly names = new Map<string, number>();
  private readonly announced = new Set<string>();
  private isFirst = true;

  constructor(
    private readonly term: () => Term,
    private readonly scheduler: SchedulerLike,
    private readonly timed: Runtime['timed'],
  ) {}

  /** Returns whether the task needs an announcement, and writes that. */
  announce(draft: Draft, timer: Timer): boolean {
    if (this.isFirst) this.suspectInterrupted(draft);
    if (lostAttempts(timer) === 0 && !this.names.has(timer.name)) return false;
    this.announced.add(timer.id);
    draft.put(ownKeys.tasks, plainValues.encode(this.term()));
    return true;
  }

  withdraw(draft: Draft, { id }: Timer): void {
    this.announced.delete(id);
    if (this.announced.size === 0 && draft.get(ownKeys.tasks)) draft.write(ownKeys.tasks, null);
  }

  /** Notes whether the event loop was blocked during an attempt, by whatever code. */
  watch<T>({ name }: Timer): MonoTypeOperatorFunction<T> {
    const { names, scheduler } = this;
    return (attempt$) =>
      new Observable((subscriber) => {
        let last = scheduler.now();
        // The start of the attempt has its own warning.
        let hasStarted = false;
        const tick = (): void => {
          const ms = scheduler.now() - last;
          last += ms;
          if (ms <= blockedMs) return;
          names.set(name, quickRuns + 1);
          if (hasStarted) this.timed(`task ${name}, or other code during it,`, ms);
        };
        // First, because the watchdog may stop the start.
        subscriber.add(() => {
          tick();
          const left = (names.get(name) ?? 0) - 1;
          if (left > 0) names.set(name, left);
          else names.delete(name);
        });
        attempt$.subscribe(subscriber);
        tick();
        hasStarted = true;
        return interval(tickMs, scheduler).subscribe(tick);
      });
  }

  /** One of the tasks that the last leader ran may have deposed it. */
  private suspectInterrupted(draft: Draft): void {
    this.isFirst = false;
    for (const [, timer] of pageOf(draft, queueOf(draft, 'task').range({ gt: draft.now }))) {
      if (lostAttempts(timer) > 0) this.names.set(timer.name, 1);
    }
  }
}
