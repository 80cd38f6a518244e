import type { Observable, ObservableInput } from 'rxjs';
import { defer, from, switchMap, tap } from 'rxjs';
import { warnOfPromise } from '../clock/diagram-promises.js';
import { lockingOpenings } from './locking.js';
import { StoreError } from './store.js';

/** How long a locking store that still opens holds up the next, which may have the same place. */
const graceMs = 1000;

/** Resolves when the store of each ended subscription is closed, or is overdue. */
let closing: Promise<unknown> = Promise.resolve();

/** The stores of ended subscriptions that took longer to open. Each resolves when it is closed. */
const overdue = new Set<Promise<unknown>>();

/**
 * Opens a store for each subscription, runs a node on it, and closes it at the end. Unlike `defer`,
 * it also closes a store whose node never ran, as when `switchMap` leaves while the store opens.
 *
 * It first waits until the stores of ended subscriptions are closed, because their places are not
 * known. If `open` has returned the promise of `indexedDbStore` itself, which may wait long for
 * another tab, that opening holds up the next for a second only. Until it is closed, a StoreError
 * 'locked' leads to another try.
 *
 * @example
 * ```ts
 * import { retry } from 'rxjs';
 * import { loop, raft, type Adapters } from 'rxraft';
 * import { usingStore, type Store } from 'rxraft/storage';
 *
 * declare function open(): Promise<Store<unknown, unknown>>;
 * declare function adapters(): Omit<Adapters, 'storage'>;
 *
 * const action$ = usingStore(open, ({ recovered, storage }) => {
 *   const core = raft({ id: 'a', initialVoters: ['a', 'b', 'c'], ...recovered });
 *   return loop(core, { ...adapters(), storage });
 * });
 * action$.pipe(retry({ delay: 1000 })).subscribe();
 * ```
 */
export function usingStore<Opened extends { close(): Promise<void> }, T>(
  open: () => Promise<Opened>,
  run: (store: Opened) => ObservableInput<T>,
): Observable<T> {
  return defer(() => {
    let hasEnded = false;
    let isLocking = false;
    const tryOpen = (): Promise<Opened> => {
      const attempt = open();
      isLocking = lockingOpenings.has(attempt);
      return attempt;
    };
    const turn = closing;
    const opening = turn.then(() => openBesideOverdue(tryOpen, () => hasEnded));
    warnOfPromise(opening, 'usingStore', 'call memoryStore within defer');
    const close = (): void => {
      hasEnded = true;
      const closed = Promise.allSettled([opening.then((store) => store.close())]);
      const released = turn.then(async () => {
        // Without a lock, two openings of one place could overwrite each other.
        if (!isLocking || (await settlesInGrace(opening))) return closed;
        overdue.add(closed);
        void closed.then(() => overdue.delete(closed));
        return undefined;
      });
      closing = Promise.all([closing, released]).then(() => undefined);
    };
    // `finalize` would run after `catchError` or `concat` has subscribed to the next store.
    const closeAtEnd = tap<T>({ error: close, complete: close, unsubscribe: close });
    return from(opening).pipe(switchMap(run), closeAtEnd);
  });
}

/** The place of a store is not known here, so an overdue store may be the holder of the lock. */
async function openBesideOverdue<Opened>(
  open: () => Promise<Opened>,
  hasEnded: () => boolean,
): Promise<Opened> {
  for (;;) {
    const holders = [...overdue];
    try {
      return await open();
    } catch (error) {
      const isLocked = error instanceof StoreError && error.reason === 'locked';
      if (!isLocked || holders.length === 0) throw error;
      await settlesInGrace(Promise.race(holders));
      if (hasEnded()) throw error;
    }
  }
}

function settlesInGrace(promise: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, graceMs, false);
    const onSettled = (): void => {
      clearTimeout(timer);
      resolve(true);
    };
    promise.then(onSettled, onSettled);
  });
}
