/** `rxraft/adapters/during` of the first release. */
import type { Observable } from 'rxjs';
import { endWith, ignoreElements, takeUntil } from 'rxjs';

/** @deprecated Use `takeUntil` of RxJS. This mirrors `source$` until `action$` completes. */
export function during<T>(action$: Observable<unknown>, source$: Observable<T>): Observable<T> {
  return source$.pipe(takeUntil(action$.pipe(ignoreElements(), endWith(undefined))));
}
