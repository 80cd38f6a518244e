import type { Observable, ObservableInput } from 'rxjs';
import { defer, from, switchMap, tap } from 'rxjs';
import { warnOfPromise } from '../clock/diagram-promises.js';

/** Resolves when the stores of all ended subscriptions are closed. */
let closing: Promise<unknown> = Promise.resolve();

/**
 * Opens a store for each subscription, runs a node on it, and closes it at the end. Unlike `defer`,
 * it also closes a store whose node never ran, as when `switchMap` leaves while the store opens.
 * It first waits until the stores of ended subscriptions are closed.
 *
 *     const node$ = usingStore(
 *       () => indexedDbStore(options),
 *       ({ recovered, storage }) => loop(raft({ id, ...recovered }), { ...adapters(), storage }),
 *     );
 */
export function usingStore<Opened extends { close(): Promise<void> }, T>(
  open: () => Promise<Opened>,
  run: (store: Opened) => ObservableInput<T>,
): Observable<T> {
  return defer(() => {
    const opening = closing.then(() => open());
    warnOfPromise(opening, 'usingStore', 'call memoryStore within defer');
    const close = (): void => {
      const closed = opening.then((store) => store.close());
      closing = Promise.allSettled([closing, closed]).then(() => undefined);
    };
    // `finalize` would run after `catchError` or `concat` has subscribed to the next store.
    const closeAtEnd = tap<T>({ error: close, complete: close, unsubscribe: close });
    return from(opening).pipe(switchMap(run), closeAtEnd);
  });
}
