import type { Observable, ObservableInput } from 'rxjs';
import { defer, from, tap } from 'rxjs';

/** Subscribes to the work. Aborts the signal when it is unsubscribed before the work has ended. */
export function cancellable<T>(work: (signal: AbortSignal) => ObservableInput<T>): Observable<T> {
  return defer(() => {
    const controller = new AbortController();
    return from(work(controller.signal)).pipe(tap({ unsubscribe: () => controller.abort() }));
  });
}
