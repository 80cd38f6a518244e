import type { Observable, ObservableInput } from 'rxjs';
import { defer, from, tap } from 'rxjs';
import { warnOfPromise } from './diagram-promises.js';

/** Subscribes to the work. Aborts the signal when it is unsubscribed before the work has ended. */
export function cancellable<T>(
  name: string,
  work: (signal: AbortSignal) => ObservableInput<T>,
): Observable<T> {
  return defer(() => {
    const controller = new AbortController();
    const result = work(controller.signal);
    warnOfPromise(result, name);
    return from(result).pipe(tap({ unsubscribe: () => controller.abort() }));
  });
}
