/**
 * A rate limit for the whole cluster.
 *
 * Nodes never compare their clocks. Each measures the age of a window from when it applied the
 * window's first lease, and sends that age with its requests. So a window is never too short.
 * Without requests, the nodes save the age from time to time, so that it outlasts their restarts.
 */
import type { Observable } from 'rxjs';
import {
  AsyncSubject,
  defer,
  filter,
  map,
  of,
  repeat,
  take,
  tap,
  distinctUntilChanged,
  EMPTY,
  retry,
  switchMap,
  takeUntil,
  timer,
} from 'rxjs';
import { inBackground } from '../clock/diagram-end.js';
import { observablePromise } from '../clock/virtual-time.js';
import { fieldsOf, oldFormats } from '../state-machine/old-format.js';
import { requireNumbers, requireStorableName } from './slices.js';
import type { ReplicaPart, Slice } from './slices.js';
import { endOf } from './while-leader.js';

export interface RateWindow {
  /** The number of the window, from 1 on. */
  readonly window: number;
  /** Its greatest known age, in milliseconds. */
  readonly ageMs: number;
  /** How many of its permits were leased. */
  readonly leased: number;
}

/** The newest window of each key. */
export type Rates = Readonly<Record<string, RateWindow>>;

export interface RateRequest {
  readonly key: string;
  /** The newest window that the caller knows, and its age by the clock of the caller. */
  readonly window: number;
  readonly ageMs: number;
  /** How many permits the caller asks for. */
  readonly want: number;
  /** Permits in each window, for all nodes together. */
  readonly limit: number;
  readonly windowMs: number;
}

export interface RateResult {
  /** The window to which the permits belong. */
  readonly window: number;
  /** From 0 to `want`. */
  readonly granted: number;
}

export const rates: Slice<Rates, RateRequest, RateResult> = {
  initialState: {},
  reducer(state, { key, window, ageMs, want, limit, windowMs }) {
    requireStorableName(key);
    requireNumbers({ ageMs, want, limit, windowMs });
    const before = (Object.hasOwn(state, key) ? state[key] : undefined) ?? {
      ...{ window: 0, ageMs: windowMs, leased: 0 },
    };
    const age = window === before.window ? Math.max(before.ageMs, ageMs) : before.ageMs;
    const current =
      age >= windowMs
        ? { window: before.window + 1, ageMs: 0, leased: 0 }
        : { ...before, ageMs: age };
    // Infinity minus Infinity would be NaN.
    const left = limit === Infinity ? limit : limit - current.leased;
    const granted = Math.max(0, Math.min(want, left));
    const next = { ...current, leased: current.leased + granted };
    return { state: { ...state, [key]: next }, result: { window: next.window, granted } };
  },
};

oldFormats.set(rates.reducer, {
  state: (state) => Object.values(fieldsOf(state)).some((known) => Array.isArray(known)),
  command: (command) => 'window' in fieldsOf(command) && !('windowMs' in fieldsOf(command)),
});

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
 * `dispatch` does. Call `rateLease` once for each key, when the program starts: the function
 * follows the state until the node ends.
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
  const current = new CurrentWindow(windowMs, () => scheduler.now());
  r.select((state) => (Object.hasOwn(state, key) ? state[key] : undefined))
    .pipe(
      filter((known) => known !== undefined),
      distinctUntilChanged((a, b) => a.window === b.window && a.ageMs === b.ageMs),
      switchMap((known) => {
        current.follow(known.window, known.ageMs);
        return saveAge(r, options, current, known.ageMs);
      }),
      takeUntil(endOf(r)),
    )
    .subscribe({ error: () => undefined });
  let leasing$: Observable<boolean> | null = null;
  /** Emits whether there are new permits, in a window that has not ended meanwhile. */
  const lease = (): Observable<boolean> => {
    const isGranted$ = new AsyncSubject<boolean>();
    leasing$ = isGranted$;
    const end = (): void => void (leasing$ = null);
    const { window, ageMs } = current;
    defer(() => r.dispatch({ key, window, ageMs, want: share, limit, windowMs }))
      .pipe(
        tap({ next: end, error: end }),
        map((result) => current.add(result)),
      )
      .subscribe(isGranted$);
    return isGranted$;
  };
  // Try again after each granted lease: concurrent calls wait for the same one, and can use it up.
  const permit$ = defer(() => {
    if (current.take()) return of(true);
    return (leasing$ ?? lease()).pipe(filter((isGranted) => !isGranted));
  }).pipe(repeat(), take(1));
  return () => observablePromise(permit$, scheduler);
}

/** The age is saved after each twentieth of a window, within these bounds, and at its end. */
const saveEveryMs = { minimum: 1000, maximum: 600_000 };

/** Saves the age of the window when it is one step ahead of `savedMs`. */
function saveAge(
  r: ReplicaPart<Rates, RateRequest, RateResult>,
  { key, limit, windowMs }: RateOptions,
  current: CurrentWindow,
  savedMs: number,
): Observable<unknown> {
  const { minimum, maximum } = saveEveryMs;
  if (savedMs >= windowMs || windowMs < minimum || windowMs === Infinity) return EMPTY;
  const scheduler = inBackground(r.scheduler);
  const stepMs = Math.min(maximum, Math.max(minimum, windowMs / 20));
  const dueMs = Math.min(windowMs, savedMs + stepMs);
  // With the real length, the last of these requests would begin the next window.
  const request = { key, limit, want: 0, windowMs: Number.MAX_SAFE_INTEGER };
  return timer(Math.max(0, Math.ceil(dueMs - current.ageMs)) + 1, scheduler).pipe(
    switchMap(() => r.dispatch({ ...request, window: current.window, ageMs: current.ageMs })),
    retry({ delay: () => timer(stepMs, scheduler) }),
  );
}

/** The newest window that this node knows, and the permits that it has leased in it. */
class CurrentWindow {
  window = 0;
  private leased = 0;
  private beganAt = 0;

  constructor(
    private readonly windowMs: number,
    private readonly now: () => number,
  ) {}

  get ageMs(): number {
    return Math.floor(this.now() - this.beganAt);
  }

  follow(window: number, ageMs: number): void {
    if (window < this.window) return;
    const beganAt = this.now() - ageMs;
    this.beganAt = window > this.window ? beganAt : Math.min(this.beganAt, beganAt);
    if (window > this.window) this.leased = 0;
    this.window = window;
  }

  /** Returns whether there are new permits that can be used. */
  add({ window, granted }: RateResult): boolean {
    this.follow(window, 0);
    if (window < this.window || this.ageMs >= this.windowMs) return false;
    this.leased += granted;
    return granted > 0;
  }

  take(): boolean {
    if (this.leased === 0 || this.ageMs >= this.windowMs) return false;
    this.leased -= 1;
    return true;
  }
}
