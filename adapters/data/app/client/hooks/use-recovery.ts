import { useEffect, useRef } from 'react';
import type { Observable } from 'rxjs';
import { filter, take, tap } from 'rxjs';
import { shared } from '../../../../shared.js';
import { Refused } from '../../wire/errors.js';

/** An error boundary unmounts the component, so only the refusal still leads to its query. */
const sources = /* @__PURE__ */ shared(
  'refusalSources',
  new WeakMap<Refused, Observable<unknown>>(),
);

/** Lets `useRecovery` find this stream by the refusals that it emits. */
export function recoverable<Value>(source$: Observable<Value>): Observable<Value> {
  return source$.pipe(tap((value) => value instanceof Refused && sources.set(value, source$)));
}

/**
 * For the fallback of an error boundary. If `error` is a refusal that `useSuspenseQuery` has
 * thrown, it calls `reset` once, when that query has another outcome. It ignores other errors.
 * `reset` clears the boundary's error, like `resetErrorBoundary` of react-error-boundary.
 *
 *     function Fallback({ error, reset }: { error: Error; reset: () => void }) {
 *       useRecovery(error, reset);
 *       return <p>{error.message}</p>;
 *     }
 */
export function useRecovery(error: unknown, reset: () => void): void {
  if (typeof reset !== 'function') {
    throw new TypeError('useRecovery(error, reset) needs the function that resets the boundary');
  }
  const latest = useRef(reset);
  useEffect(() => {
    latest.current = reset;
  });
  useEffect(() => {
    if (!(error instanceof Refused)) return;
    const onChange = (): void => latest.current();
    const subscription = sources
      .get(error)
      ?.pipe(
        filter((value) => !(value instanceof Refused && value.code === error.code)),
        take(1),
      )
      .subscribe({ next: onChange, error: onChange });
    return () => subscription?.unsubscribe();
  }, [error]);
}
