import type { Observable } from 'rxjs';
import {
  defer,
  finalize,
  firstValueFrom,
  race,
  ReplaySubject,
  Subscription,
  throwIfEmpty,
  timer,
} from 'rxjs';
import type { Refused } from '../../wire/errors.js';
import { AppError, codes } from '../../wire/errors.js';
import type { AnyQuery, QueryState } from './subscription.js';
import { keyOf, openQuery, stateAfter, stateOf, useSubscription } from './subscription.js';
import { recoverable } from './use-recovery.js';

/** React does not report an abandoned render. So a render holds its subscription for this long. */
const leaseMs = 5000;

/** A render that still waits is repeated after this time, and so renews its lease. */
const renewMs = 2000;

/** React renders again before it shows an error boundary, and must then get the same error. */
const firstErrorMs = 50;

/** By function, so that two clients share nothing. */
const sharedQueries = new WeakMap<AnyQuery, Map<string, SharedQuery<unknown>>>();

/**
 * Returns the value of a query, and suspends until the first value arrives. It throws errors and
 * refusals to the nearest error boundary, which `useRecovery` resets when a refusal ends. It takes
 * no `skip`. On a server, React renders only the fallback.
 *
 * A suspended component has no state yet. So compute an input such as the current time above the
 * `<Suspense>`, or the component never stops loading.
 *
 * @example
 * ```tsx
 * import { Suspense } from 'react';
 * import type { Observable } from 'rxjs';
 * import { useSuspenseQuery } from 'rxraft/react';
 *
 * declare const api: { query: { mine(): Observable<string[]> } }; // from connect
 *
 * const Count = () => <p>{useSuspenseQuery(api.query.mine).length} held</p>;
 *
 * export const Basket = () => <Suspense fallback="Loading"><Count /></Suspense>;
 * ```
 */
export function useSuspenseQuery<Args extends unknown[], Value>(
  query: (...input: Args) => Observable<Value>,
  ...input: NoInfer<Args>
): Value {
  if (typeof window === 'undefined') {
    throw new Error('useSuspenseQuery loads only in a browser: on a server, use usePreloadedQuery');
  }
  const key = keyOf(input);
  const shared = (): SharedQuery<Value> => sharedQueryOf(query, key, () => openQuery(query, input));
  const { value, error } = useSubscription(
    query,
    key,
    () => shared().mount(),
    () => shared().read(),
  );
  if (error !== undefined) throw error;
  return value as Value;
}

function sharedQueryOf<Value>(
  query: AnyQuery,
  key: string,
  open: () => Observable<Value | Refused>,
): SharedQuery<Value> {
  const byKey = sharedQueries.get(query) ?? new Map<string, SharedQuery<unknown>>();
  sharedQueries.set(query, byKey);
  const known = byKey.get(key);
  if (known?.mayRetry === false) return known as SharedQuery<Value>;
  // The time doubles, so that a slow render also reaches its boundary.
  const errorMs = known === undefined ? firstErrorMs : Math.min(2 * known.errorMs, renewMs);
  const fresh = new SharedQuery<unknown>(recoverable(defer(open)), errorMs, () => {
    if (byKey.get(key) === fresh) byKey.delete(key);
  });
  byKey.set(key, fresh);
  return fresh as SharedQuery<Value>;
}

/** A subscription that begins in a render, because a suspended component has no state. */
class SharedQuery<Value> {
  /** The last state whose error has had the time to reach its boundary. */
  private reported: QueryState<Value> | null = null;
  private readonly values$ = new ReplaySubject<Value | Refused>(1);
  private readonly subscription: Subscription;
  private state: QueryState<Value> | undefined;
  private lease = Subscription.EMPTY;
  private mounted = 0;
  private waiting: Promise<void> | undefined;

  constructor(
    source$: Observable<Value | Refused>,
    readonly errorMs: number,
    private readonly onEnd: () => void,
  ) {
    this.values$.subscribe({
      next: (value) => (this.state = stateAfter(value)),
      error: (error: unknown) => (this.state = stateOf<Value>(undefined, error)),
    });
    this.subscription = source$
      .pipe(throwIfEmpty(() => new AppError(codes.unavailable, 'the query ended without a value')))
      .subscribe(this.values$);
  }

  get mayRetry(): boolean {
    return this.state === this.reported;
  }

  /** For a render. Throws a promise while it loads. */
  read(): QueryState<Value> {
    this.lease.unsubscribe();
    this.lease = timer(leaseMs).subscribe(() => {
      this.lease.unsubscribe();
      this.endIfUnused();
    });
    const { state } = this;
    if (state === undefined) throw (this.waiting ??= this.wait()) as unknown;
    if (state.error !== undefined) setTimeout(() => (this.reported = state), this.errorMs);
    return state;
  }

  /** For an effect, which subscribes once, and so replaces the lease. */
  mount(): Observable<Value | Refused> {
    this.mounted += 1;
    this.lease.unsubscribe();
    return this.values$.pipe(
      finalize(() => {
        this.mounted -= 1;
        this.endIfUnused();
      }),
    );
  }

  private async wait(): Promise<void> {
    await firstValueFrom(race(this.values$, timer(renewMs))).catch(() => undefined);
    this.waiting = undefined;
  }

  private endIfUnused(): void {
    if (this.mounted > 0 || !this.lease.closed) return;
    this.subscription.unsubscribe();
    this.onEnd();
  }
}
