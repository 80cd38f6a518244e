/**
 * A rate limit for the whole cluster.
 *
 * Nodes never compare their clocks. Each measures the age of a window from when it applied the
 * window's first lease, and sends that age with its requests. The nodes save the age from time to
 * time. After a restart, a node also compares its time of day with the one that it saved itself.
 */
import type { Observable } from 'rxjs';
import { AsyncSubject, defer, filter, map, of, repeat, take, tap } from 'rxjs';
import { observablePromise } from '../../clock/internal.js';
import { rateWindows } from './rate-windows.js';
import type { RateRequest, RateResult, Rates } from './rates.js';
import type { ReplicaPart } from './slices.js';

export interface RateOptions {
  readonly key: string;
  /** Permits in each window, for all nodes together. */
  readonly limit: number;
  /** The first permit after the end of a window begins the next one. */
  readonly windowMs: number;
  /** How many permits a node leases at a time. Default: a tenth of the limit, at least 1. */
  readonly share?: number;
}

/**
 * Returns a function that takes one permit and resolves with whether the rate is within the limit.
 * A node leases several permits at a time, so most calls need no request to the cluster. Rejects as
 * `dispatch` does. The function keeps its leased permits. For a limit per user, call `rateLease`
 * for each request, with `share: 1`.
 *
 * Clocks may differ between nodes. Only a clock that is set between a save and a restart matters:
 * set back, windows end late; set ahead, they end early once. Ended windows are removed only while
 * a running node has called this function.
 *
 *     calls            -1-2-3-4-|-5--     share 2, limit 3; |: the next window
 *     leases           -2---1-0-|-2--
 *     results          -t-t-t-f-|-t--
 *
 *     const r = replica({ id, nodes, folder, ...rates });
 *     const isAllowed = rateLease(r, { key: 'mail', limit: 100, windowMs: 60_000 });
 *     if (await isAllowed()) await sendMail();
 */
export function rateLease(
  r: ReplicaPart<Rates, RateRequest, RateResult>,
  options: RateOptions,
): () => Promise<boolean> {
  const { key, limit, windowMs } = options;
  const { scheduler } = r;
  const share = options.share ?? Math.max(1, Math.floor(limit / 10));
  // The state has a numeric key as a string.
  const given: unknown = key;
  const name = String(given);
  const windows = rateWindows(r);
  windows.name(name, windowMs);
  let permits = { window: 0, count: 0 };
  const hasPermit = (): boolean => {
    const { window, ageMs } = windows.current(name);
    return permits.count > 0 && permits.window === window && ageMs < windowMs;
  };
  let leasing$: Observable<boolean> | null = null;
  /** Emits whether there are new permits, in a window that has not ended meanwhile. */
  const lease = (): Observable<boolean> => {
    const isGranted$ = new AsyncSubject<boolean>();
    leasing$ = isGranted$;
    const end = (): void => void (leasing$ = null);
    const request = { key, want: share, limit, windowMs };
    windows.name(name, windowMs);
    windows.queue
      .run(() => r.dispatch(windows.commandFor({ ...request, ...windows.current(name) })))
      .pipe(
        tap({ next: end, error: end }),
        map(({ window, granted }) => {
          windows.follow(name, { window, ageMs: 0 });
          permits = { window, count: granted };
          return hasPermit();
        }),
      )
      .subscribe(isGranted$);
    return isGranted$;
  };
  // Try again after each granted lease: concurrent calls wait for the same one, and can use it up.
  const permit$ = defer(() => {
    if (!hasPermit()) return (leasing$ ?? lease()).pipe(filter((isGranted) => !isGranted));
    permits.count -= 1;
    return of(true);
  }).pipe(repeat(), take(1));
  return () => observablePromise(permit$, scheduler);
}
