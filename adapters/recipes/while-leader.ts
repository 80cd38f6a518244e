/** Work on the leader only, and the operators that other recipes need, too. */
import type { Term } from '../../lib/position.js';
import { cancellable } from '../clock/cancellable.js';
import { upkeepOf } from '../clock/node-time.js';
import { stackSafe } from '../clock/stack-safe.js';
import type { ReplicaPart } from './slices.js';
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  ignoreElements,
  map,
  retry,
  switchMap,
  timer,
} from 'rxjs';

/** Any replica, whatever its state and commands are. */
type AnyReplica = ReplicaPart<unknown, never, unknown>;

export interface Leadership {
  /** A fencing token: each leader has a higher term than the one before (§5.2). */
  readonly term: Term;
  /** Aborted when the leadership ends before the work. */
  readonly signal: AbortSignal;
}

/** Delay between two attempts to read the newest state. */
const retryDelayMs = 500;

/**
 * Runs `work` while this node is the leader. It starts when the state has everything that earlier
 * leaders have acknowledged. When the leadership ends, an Observable is unsubscribed, and the
 * `signal` of an async function is aborted. A node of priority 0 never runs it.
 *
 * A leader that is cut off works on until it steps down: after 750 ms by default, up to eight times
 * later in a slow cluster, and later with a longer `electionTimeoutMs`. Its successor may work by
 * then. Pass the term to other systems, and refuse a lower term there than one seen before.
 *
 *     leads            --3------x---7----|      terms; x: no longer the leader
 *     caught up        ---y----------y---
 *     work             ---a-b-c------a-b-       unsubscribed at x and |
 *     whileLeader      ---a-b-c------a-b-|
 *
 * @example
 * ```ts
 * import { interval, map } from 'rxjs';
 * import { settings, whileLeader } from 'rxraft/recipes';
 * import { replica } from 'rxraft/replica';
 *
 * // Run this in three processes, with the arguments a, b and c.
 * const id = process.argv[2] ?? 'a';
 * const nodes = { a: '127.0.0.1:7001', b: '127.0.0.1:7002', c: '127.0.0.1:7003' };
 * const node = replica({ id, nodes, folder: `./data/${id}`, ...settings });
 *
 * // Only the leader prints. `whileLeader` works with any reducer.
 * whileLeader(node, ({ term }) => interval(1000).pipe(map(() => `leading in term ${term}`)))
 *   .subscribe({ next: console.log, error: console.error });
 * ```
 */
export function whileLeader<T>(
  node: Pick<AnyReplica, 'status$' | 'read' | 'scheduler'>,
  work: (leadership: Leadership) => ObservableInput<T>,
): Observable<T> {
  const lead = (term: Term): Observable<T> =>
    caughtUp(node).pipe(
      switchMap(() => cancellable('the work of whileLeader', (signal) => work({ term, signal }))),
    );
  return node.status$.pipe(
    map(({ role, term, priority }) => (role === 'leader' && priority !== 0 ? term : null)),
    distinctUntilChanged(),
    switchMap((term) => (term === null ? EMPTY : lead(term))),
    stackSafe(),
  );
}

/**
 * Emits once, when the state of this node has everything that was acknowledged before. Without a
 * leader it waits.
 */
export function caughtUp({ read, scheduler }: Pick<AnyReplica, 'read' | 'scheduler'>) {
  const delay$ = timer(retryDelayMs, upkeepOf({ scheduler }));
  return defer(() => read(() => true)).pipe(retry({ delay: () => delay$ }));
}

/** Emits when the node has ended, for `takeUntil`. */
export function endOf({ status$ }: Pick<AnyReplica, 'status$'>): Observable<null> {
  return status$.pipe(
    ignoreElements(),
    catchError(() => EMPTY),
    endWith(null),
  );
}
