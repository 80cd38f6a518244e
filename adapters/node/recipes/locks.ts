/**
 * Named locks with a fencing token.
 *
 * Nodes never compare their clocks. The holder measures its lease from when it sent its request.
 * Other nodes measure it from when they applied that request, which is later. A request for an
 * expired lock names the last renewal, and is refused if the holder has renewed the lock since.
 */
import { isInstance } from '../../../lib/internal.js';
import { ConfigError } from '../../../lib/index.js';
import { cancellable, maxDelayMs, stackSafe, upkeepOf } from '../../clock/internal.js';
import { withPurpose } from '../replica/requests/purpose.js';
import { shared } from '../../shared.js';
import { commandsPerEntry } from '../../state-machine/internal.js';
import { declareMisreads } from '../reducer/state/misread.js';
import { views, viewWithout } from '../reducer/state/views.js';
import { filterEntries, withEntry } from './copy-names.js';
import { misreads } from './first-misreads.js';
import { lockHolders } from './lock-holders.js';
import { warnOfNestedWait } from './lock-nesting.js';
import { isTicket, turns } from './lock-queue.js';
import { sweepIfDue, sweepOwner } from './lock-sweep.js';
import type { ReplicaPart, Slice } from './slices.js';
import { pathOf, requireStorableName } from './slices.js';
import { endOf } from './while-leader.js';
import type { Observable, ObservableInput } from 'rxjs';
import {
  EMPTY,
  catchError,
  concat,
  defer,
  dematerialize,
  exhaustMap,
  filter,
  finalize,
  interval,
  map,
  materialize,
  of,
  repeat,
  retry,
  startWith,
  switchMap,
  take,
  takeUntil,
  tap,
  throwError,
  timer,
} from 'rxjs';

export interface HeldLock {
  readonly owner: string;
  /** The fencing token: the log position of the grant as one number. It grows with each holder. */
  readonly token: number;
  /** The log position of the last renewal, as one number. */
  readonly renewed: number;
  /** A node that has seen no renewal for this time may take the lock for another owner. */
  readonly forMs: number;
}

export type Locks = Readonly<Record<string, HeldLock>>;

export type LockCommand =
  /**
   * Takes the lock, or renews it for its holder. `expired`: the value of `renewed` that the caller
   * saw unchanged for a whole lease. If it still matches, the lock is free.
   */
  | {
      readonly type: 'acquire';
      readonly name: string;
      readonly owner: string;
      readonly forMs: number;
      readonly expired?: number;
    }
  | { readonly type: 'release'; readonly name: string; readonly token: number };

/** The token, or null when another owner holds the lock. */
export type LockResult = number | null;

/**
 * A reducer that wraps this one must pass on the commands and entries of waiters, whose names begin
 * with `rxraft:`. Put `initialState` at most four records deep into yours, so that the node can
 * hide those entries from reads and observers.
 */
export const locks: Slice<Locks, LockCommand, LockResult> = {
  initialState: {},
  reducer(state, command, { index, offset }) {
    const held = Object.hasOwn(state, command.name) ? state[command.name] : undefined;
    if (command.type === 'release') {
      if (held?.token !== command.token) return { state, result: null };
      const rest = filterEntries(state, (name) => name !== command.name);
      return { state: rest, result: command.token };
    }
    const { name, owner, forMs, expired } = command;
    requireStorableName(name);
    if (!isLease(forMs)) throw new RangeError(`${forMs} is not a valid lease time`);
    const isFree = held === undefined || held.renewed === expired;
    if (!isFree && held.owner !== owner) return { state, result: null };
    const renewed = index * commandsPerEntry + offset;
    const token = isFree ? renewed : held.token;
    return { state: withEntry(state, name, { owner, token, renewed, forMs }), result: token };
  },
};

declareMisreads(locks.reducer, misreads.locks);

const onlyHeld = viewWithout((name, { owner }) => isTicket(name) || owner === sweepOwner);
views.set(locks.reducer, onlyHeld).set(locks.initialState, onlyHeld);

/** A longer timer would fire at once. */
const isLease = (ms: number): boolean => Number.isFinite(ms) && ms > 0 && ms <= maxDelayMs;

/** The highest token that a replica has emitted, by its `status$`. Each new grant is higher. */
const highestTokens = /* @__PURE__ */ shared('highestTokens', new WeakMap<object, number>());

/** The lock could not be renewed in time. Subscribe again to wait for it. */
export class LockLost extends Error {
  override readonly name = 'LockLost';

  constructor(readonly lock: string) {
    super(`the lock ${lock} was lost: it could not be renewed in time`);
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'LockLost';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

export interface LockOptions {
  /**
   * Identifies the holder. Subscriptions with the same owner on one replica hold the lock together,
   * and the last one releases it. Default: subscriptions hold the lock one after the other, under
   * the id of the node. Work that waits for its own lock needs the same owner in both calls.
   *
   * Create one owner for each outer call, as with `crypto.randomUUID()`. With a constant, all calls
   * with that owner would hold the lock together.
   */
  readonly owner?: string;
  /**
   * How long the lock stays taken after its holder has crashed, in milliseconds, from above 0 to
   * 2^31 - 1. A node that begins to wait after the crash waits as long. Default 10,000.
   */
  readonly leaseMs?: number;
}

export interface LockLease {
  /** The fencing token: it grows with each holder. */
  readonly token: number;
  /** Aborted when the lock is lost before the work has ended. */
  readonly signal: AbortSignal;
}

/**
 * Waits for the lock `name`, runs `work`, and releases the lock when the work has ended. Completes
 * and errors with the work.
 *
 * When the lock is lost, because it could not be renewed within `leaseMs`, the work is cancelled:
 * an Observable is unsubscribed, and the `signal` of an async function is aborted. It starts again
 * as soon as this node has the lock again.
 *
 * If the work takes the same lock again, give both calls the same `owner`. Otherwise each waits for
 * the other, and neither ends. The node can't tell such a call from an independent one behind slow
 * work. So if a call without an `owner` has waited 10 seconds for one holder on its own node,
 * `onWarning` names the lock, and the call goes on waiting. To wait without that warning, give the
 * call its own `owner`. To limit the wait, use the `timeout` operator of RxJS.
 *
 * A process can be suspended, and act for a moment after another one has got the lock. Pass the
 * token to what the lock protects, and refuse a token there that is lower than one seen before.
 *
 *     held by us       --x-----x---x--          taken, lost, taken
 *     work             --a-b-c-    a-b|         unsubscribed when the lock is lost
 *     whileLocked      --a-b-c-----a-b|
 *
 * @example
 * ```ts
 * import { locks, whileLocked } from 'rxraft/recipes';
 * import { replica } from 'rxraft/replica';
 *
 * declare const print: (token: number, signal: AbortSignal) => Promise<void>;
 *
 * // Run this in three processes, with the arguments a, b and c.
 * const id = process.argv[2] ?? 'a';
 * const nodes = { a: '127.0.0.1:7001', b: '127.0.0.1:7002', c: '127.0.0.1:7003' };
 * const node = replica({ id, nodes, folder: `./data/${id}`, ...locks });
 *
 * whileLocked(node, 'printer', ({ token, signal }) => print(token, signal)).subscribe({
 *   error: console.error,
 * });
 * ```
 */
export function whileLocked<T>(
  r: ReplicaPart<Locks, LockCommand, LockResult>,
  name: string,
  work: (lease: LockLease) => ObservableInput<T>,
  options: LockOptions = {},
): Observable<T> {
  const attempts$ = acquireInTurn(r, name, options).pipe(
    warnOfNestedWait(r, { name, hasOwner: options.owner !== undefined }),
    switchMap((token) =>
      cancellable('the work of whileLocked', (signal) => work({ token, signal })).pipe(
        materialize(),
      ),
    ),
    retry({
      delay: (error: unknown) => (error instanceof LockLost ? of(null) : throwError(() => error)),
    }),
  );
  // Completes with the work, or with the node.
  return attempts$.pipe(dematerialize(), takeUntil(endOf(r))).pipe(stackSafe());
}

/**
 * Waits for the lock `name`, emits its fencing token, and renews the lock until unsubscribed.
 * Unsubscribing releases it. Errors with a LockLost when the lock could not be renewed within
 * `leaseMs`, and completes with the node. `whileLocked` waits again after a loss.
 *
 *     held by us       --x-----x          taken, then lost
 *     lock             --3-----#          3: the token
 *
 * Throws a ConfigError for an invalid `leaseMs`.
 */
export function lock(
  r: ReplicaPart<Locks, LockCommand, LockResult>,
  name: string,
  options: LockOptions = {},
): Observable<number> {
  return acquireInTurn(r, name, options)
    .pipe(warnOfNestedWait(r, { name, hasOwner: options.owner !== undefined }), takeUntil(endOf(r)))
    .pipe(stackSafe());
}

function acquireInTurn(
  r: ReplicaPart<Locks, LockCommand, LockResult>,
  name: string,
  options: LockOptions,
): Observable<number> {
  const { owner = r.id, leaseMs: forMs = 10_000 } = options;
  if (!isLease(forMs)) {
    throw new ConfigError('leaseMs', `must be above 0 and at most ${maxDelayMs}, not ${forMs}`);
  }
  const holdTicket = (ticket: string): Observable<number> =>
    hold(r, { name: ticket, owner, forMs, isShared: true }, of(0)).pipe(retry());
  const turn$ = turns(r, name, owner, holdTicket);
  const isShared = options.owner !== undefined;
  return hold(r, { name, owner, forMs, isShared }, turn$);
}

interface Claim extends Pick<HeldLock, 'owner' | 'forMs'> {
  readonly name: string;
  readonly isShared: boolean;
}

/** Requests a lock while the last value of `turn$` is not null, then renews it. */
function hold(
  r: ReplicaPart<Locks, LockCommand, LockResult>,
  { name, owner, forMs, isShared }: Claim,
  turn$: Observable<number | null>,
): Observable<number> {
  const scheduler = upkeepOf(r, forMs);
  const key = JSON.stringify([...pathOf(r), owner, name]);
  const held$ = defer(() => {
    const used = highestTokens.get(r.status$) ?? 0;
    let token: number | null = null;
    /** The end of the lease, by the clock of this node. */
    let until = 0;
    let isOver = false;
    const holders = lockHolders(r.status$, key);
    holders.add();
    const release = (granted: number): void =>
      holders.release(granted, () =>
        r.dispatch({ type: 'release', name, token: granted }, withPurpose('release')),
      );
    /** The cluster can grant the lock after this subscription has ended. */
    const releaseLateGrant = (granted: LockResult): void => {
      if (isOver && granted !== null && granted !== token) release(granted);
    };
    /** Emits the token, or null. Failed requests are repeated by the next tick. */
    const acquire = (expired: number): Observable<LockResult> => {
      let sentAt = 0;
      return holders.released$.pipe(
        switchMap(() => {
          sentAt = scheduler.now();
          const how = withPurpose(sentAt < until ? 'renewal' : undefined);
          const request = r.dispatch({ type: 'acquire', name, owner, forMs, expired }, how);
          return holders.track(request, releaseLateGrant);
        }),
        tap((granted) => {
          until = granted === null ? 0 : sentAt + forMs;
          token = granted ?? token;
          sweepIfDue(r);
        }),
        catchError(() => EMPTY),
      );
    };
    const tick$ = interval(Math.ceil(forMs / 3), scheduler);
    const acquired$ = holders.released$.pipe(
      switchMap(() => turn$),
      switchMap((expired) =>
        expired === null
          ? EMPTY
          : tick$.pipe(
              startWith(0),
              map(() => expired),
            ),
      ),
      exhaustMap((expired) => acquire(expired)),
      // If the answer came after the end of the lease, another owner may have the lock by now.
      filter((granted): granted is number => granted !== null && scheduler.now() < until),
      take(1),
    );
    // After a suspension this tick can come before the timer that ends the lease.
    const renewal$ = tick$.pipe(
      exhaustMap(() => (scheduler.now() < until ? acquire(0) : of(null))),
    );
    /** Errors when the lease ends, or at a new token: another owner may have held the lock. */
    const lost$ = (granted: number): Observable<never> =>
      renewal$.pipe(
        startWith(granted),
        switchMap((kept) =>
          kept === granted ? timer(until - scheduler.now(), scheduler) : of(null),
        ),
        take(1),
        map(() => {
          throw new LockLost(name);
        }),
      );
    return acquired$.pipe(
      // After a failed release, this is the token of the caller before: release it, and ask again.
      filter((granted) => isShared || granted > used),
      tap((granted) =>
        highestTokens.set(r.status$, Math.max(granted, highestTokens.get(r.status$) ?? 0)),
      ),
      switchMap((granted) => concat(of(granted), lost$(granted))),
      finalize(() => {
        isOver = true;
        if (token !== null) release(token);
        holders.remove();
      }),
    );
  }).pipe(repeat({ delay: () => timer(Math.ceil(forMs / 3), scheduler) }));
  return isShared ? held$ : defer(() => lockHolders(r.status$, key).inTurn(held$));
}
