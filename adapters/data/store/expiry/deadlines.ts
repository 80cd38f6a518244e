/** The leader acts on the deadlines in the state. */
import type { Observable, ObservableInput } from 'rxjs';
import {
  defer,
  distinctUntilChanged,
  EMPTY,
  first,
  ignoreElements,
  map,
  merge,
  NEVER,
  repeat,
  retry,
  startWith,
  switchMap,
  timer,
} from 'rxjs';
import type { NodeView } from '../../../node/replica/internal.js';
import type { Store } from '../store.js';
import { encodeTransaction } from '../transactions/encoding.js';

export interface Deadlines {
  /** Read after each change of the state. Infinity: there is none. */
  readonly next: () => number;
  /** Emits when `next` may have changed without a log entry. */
  readonly changed$?: Observable<unknown>;
  readonly now: () => number;
  /** Handles some of those that are due. After an error, it is called again. */
  readonly onDue: () => ObservableInput<unknown>;
}

/** The time of day can jump, and timers do not follow it. */
const clockCheckMs = 1000;
const retryMs = 100;

/** One step at a time, so that other commands and heartbeats come in between. */
export function atDeadlines(
  { tracker, scheduler }: NodeView,
  deadlines: Deadlines,
): Observable<never> {
  const { next, now, onDue, changed$ = EMPTY } = deadlines;
  const reached$ = (deadline: number): Observable<unknown> =>
    defer(() => timer(Math.min(Math.max(deadline - now(), 0), clockCheckMs), scheduler)).pipe(
      repeat(),
      first(() => now() >= deadline),
    );
  const steps$ = merge(tracker.applied$, changed$).pipe(
    startWith(0),
    map(() => next()),
    // Changes must not postpone what is due.
    map((deadline) => (deadline < Infinity && deadline <= now() ? 0 : deadline)),
    distinctUntilChanged(),
    switchMap((deadline) => (deadline === Infinity ? NEVER : reached$(deadline))),
    first(),
    switchMap(onDue),
    retry({ delay: () => timer(retryMs, scheduler) }),
    repeat(),
  );
  return tracker.whileLeader(steps$).pipe(ignoreElements());
}

/** Logs the removal of the keys and leases that are due. */
export function expireKeys(store: Store, node: NodeView): Observable<never> {
  const { now } = store;
  const expiry = { checks: [], operations: [{ type: 'expire' }] } as const;
  return atDeadlines(node, {
    now,
    next: () => store.nextDeadline,
    onDue: () => node.log.dispatch({ requestId: null, command: encodeTransaction(expiry, now()) }),
  });
}
