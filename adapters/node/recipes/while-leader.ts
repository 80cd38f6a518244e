/** Work on the leader only, and the operators that other recipes need, too. */
import type { Action, Term } from '../../../lib/index.js';
import { requireStatus } from '../../../lib/internal.js';
import { cancellable, stackSafe, upkeepOf } from '../../clock/internal.js';
import type { ReplicaPart } from './slices.js';
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  ignoreElements,
  isObservable,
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
 * `node` is a replica, or the actions of a `loop`. Subscribing to a loop starts it, so pipe it to
 * `shareNode()` if it has another subscriber. The result then ends with the loop, or with a
 * TypeError behind an operator that leaves out `roleChanged` or `statusChanged`. With a state
 * machine of your own, the work starts when that adapter has received the entries.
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
  node: Pick<AnyReplica, 'status$' | 'read' | 'scheduler'> | Observable<Action>,
  work: (leadership: Leadership) => ObservableInput<T>,
): Observable<T> {
  const run = (term: Term): Observable<T> =>
    cancellable('the work of whileLeader', (signal) => work({ term, signal }));
  const lead = (term: Term): Observable<T> =>
    isObservable(node) ? run(term) : caughtUp(node).pipe(switchMap(() => run(term)));
  const term$ = isObservable(node)
    ? caughtUpTerms(node)
    : node.status$.pipe(
        map(({ role, term, priority }) => (role === 'leader' && priority !== 0 ? term : null)),
      );
  return term$.pipe(
    distinctUntilChanged(),
    switchMap((term) => (term === null ? EMPTY : lead(term))),
    stackSafe(),
  );
}

/**
 * Emits the term while the node is an active leader, and otherwise null. A state machine that is
 * still loading is checked again at each heartbeat.
 */
function caughtUpTerms(action$: Observable<Action>): Observable<Term | null> {
  return defer(() => {
    let term: Term | null = null;
    let active: Term | null = null;
    return action$.pipe(
      requireStatus('whileLeader'),
      map((action) => {
        // The work must end before the other actions of the turn, and the status comes last.
        if (action.type === 'roleChanged') {
          term = action.role === 'leader' ? action.currentTerm : null;
        } else if (action.type === 'statusChanged') {
          active = action.isActiveLeader ? action.status.term : null;
        }
        return active === term ? term : null;
      }),
      endWith(null),
    );
  });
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
