/** The ticks in which a page counts silence. They keep their pace in a hidden tab. */
import type { MonoTypeOperatorFunction, Observable, SchedulerLike } from 'rxjs';
import { defer, identity, map, repeat, timer } from 'rxjs';
import { isPageHidden } from './turn-scheduler.js';

/** A hidden tab delays each timer to its next full second. A much later timer shows a pause. */
const maxAlignmentMs = 1250;

/**
 * Ticks as `interval` does, and emits the number of periods that each tick stands for. That is 1
 * outside of a hidden tab, and after a pause of the process.
 *
 * In a hidden tab, a timer of 1,000 ms that follows another just misses the next full second, and
 * takes two. So a late tick shortens the next period by up to a quarter. Ticks that are shorter
 * than a second still come late, and stand for several periods from the second in a row on.
 *
 *     a period of 500 ms, and a frame of 250 ms
 *     visible tab    --1-1-1-1-1-1
 *     hidden tab     ----1---2---2
 *
 * `each` applies to each tick, and the next period begins when it completes.
 */
export function ticks(
  periodMs: number,
  scheduler: SchedulerLike,
  each: MonoTypeOperatorFunction<number> = identity,
): Observable<number> {
  return defer(() => {
    let shorterMs = 0;
    let lastPeriods = 1;
    const periodsAfter = (lateMs: number): number => {
      const alignmentMs = isPageHidden() && lateMs > 0 && lateMs <= maxAlignmentMs ? lateMs : 0;
      shorterMs = Math.min(alignmentMs, periodMs / 4);
      const periods = 1 + (alignmentMs - shorterMs) / periodMs;
      // A single late tick may be a short pause.
      const counted = Math.min(periods, lastPeriods);
      lastPeriods = periods;
      return counted;
    };
    const tick$ = defer(() => {
      const delayMs = periodMs - shorterMs;
      const dueAt = scheduler.now() + delayMs;
      return timer(delayMs, scheduler).pipe(map(() => periodsAfter(scheduler.now() - dueAt)));
    });
    return tick$.pipe(each, repeat());
  });
}
