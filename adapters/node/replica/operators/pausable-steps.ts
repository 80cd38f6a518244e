import type { Observable, SchedulerLike } from 'rxjs';
import { EMPTY, endWith, finalize, map, scheduled, switchMap, takeWhile } from 'rxjs';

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
  const remaining$ = scheduled(remaining, scheduler).pipe(
    map((value) => ({ value })),
    endWith(null),
  );
  return isPaused$.pipe(
    switchMap((isPaused) => (isPaused ? EMPTY : remaining$)),
    takeWhile((step) => step !== null),
    map(({ value }) => value),
    finalize(() => steps.return(undefined)),
  );
}
