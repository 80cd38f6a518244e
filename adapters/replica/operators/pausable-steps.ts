import type { Observable, SchedulerLike } from 'rxjs';
import { dematerialize, EMPTY, finalize, materialize, scheduled, switchMap } from 'rxjs';

/**
 * Like `scheduled`, but it takes no step during a pause.
 *
 *     isPaused$    f--t---f---
 *     result       -ab-----cd|
 */
export function pausableSteps<T>(
  steps: Generator<T>,
  isPaused$: Observable<boolean>,
  scheduler: SchedulerLike,
): Observable<T> {
  // It has no `return`, with which `scheduled` would close the generator at the first pause.
  const remaining: Iterable<T> = { [Symbol.iterator]: () => ({ next: () => steps.next() }) };
  const remaining$ = scheduled(remaining, scheduler).pipe(materialize());
  return isPaused$.pipe(
    switchMap((isPaused) => (isPaused ? EMPTY : remaining$)),
    dematerialize(),
    finalize(() => steps.return(undefined)),
  );
}
