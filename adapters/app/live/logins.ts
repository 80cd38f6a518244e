/** Watches the records that keep the login of a connection valid. */
import type { SchedulerLike } from 'rxjs';
import { Observable, Subscription } from 'rxjs';
import type { Key } from '../../store/index.js';
import type { AppState } from '../data/app-state.js';
import { readOnce } from '../data/read.js';
import { Reader } from '../data/reader.js';
import { loginTimes } from '../time-limits.js';

/** Returns the time at which a login ends. It reads by `get`, and always the same keys. */
export type ValidUntil = (db: object, user: unknown) => number;

/** Set during `authenticate`. The request is the key, so that wrapping that function is safe. */
export const loginsOfRequests: WeakMap<object, ValidUntil> = new WeakMap();

export class Logins {
  private readonly checks = new Map<Key, Set<() => void>>();

  constructor(
    private readonly state: AppState,
    private readonly scheduler: SchedulerLike,
  ) {
    state.store.commit$.subscribe(({ changes }) => {
      if (this.checks.size === 0) return;
      for (const { key } of changes) this.checks.get(key)?.forEach((check) => check());
    });
  }

  /** Emits when the login ends, or at once if it has ended during `authenticate`. */
  end$(validUntil: ValidUntil, user: unknown): Observable<void> {
    const { state, scheduler, checks } = this;
    return new Observable((subscriber) => {
      let timer = Subscription.EMPTY;
      const check = (reader = new Reader(state)): void => {
        timer.unsubscribe();
        try {
          const leftMs = readOnce(state, (db) => validUntil(db, user), reader) - Date.now();
          if (leftMs > 0)
            timer = scheduler.schedule(() => check(), Math.min(leftMs, loginTimes.recheckMs));
          else subscriber.next();
        } catch (error) {
          subscriber.error(error);
        }
      };
      const first = new Reader(state);
      check(first);
      for (const key of first.keys) checks.set(key, (checks.get(key) ?? new Set()).add(check));
      return () => {
        timer.unsubscribe();
        for (const key of first.keys) {
          checks.get(key)?.delete(check);
          if (checks.get(key)?.size === 0) checks.delete(key);
        }
      };
    });
  }
}
