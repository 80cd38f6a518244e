import type { SchedulerLike } from 'rxjs';
import { Observable } from 'rxjs';

/** Runs one step in each turn of the scheduler, and emits what the steps return. */
export function inTurns<T>(steps: Iterator<void, T>, scheduler: SchedulerLike): Observable<T> {
  return new Observable((subscriber) =>
    scheduler.schedule(function (): void {
      let next: IteratorResult<void, T>;
      try {
        next = steps.next();
      } catch (error) {
        return subscriber.error(error);
      }
      if (next.done !== true) return void this.schedule();
      subscriber.next(next.value);
      subscriber.complete();
    }),
  );
}
