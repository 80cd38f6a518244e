/**
 * The order in which owners get a lock. A waiter holds a ticket: an ordinary lock with a reserved
 * name. The lowest token has the turn. Tickets only decide when an owner asks, so mutual exclusion
 * does not depend on them, and nodes that ignore them have the same state.
 */
import type { Observable } from 'rxjs';
import {
  catchError,
  combineLatest,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  ignoreElements,
  interval,
  map,
  merge,
  of,
  pairwise,
  repeat,
  startWith,
  switchMap,
  take,
  connect,
  takeUntil,
  timer,
} from 'rxjs';
import { wholeState } from '../reducer/state/views.js';
import { upkeepOf } from '../clock/node-time.js';
import type { HeldLock, LockCommand, LockResult, Locks } from './locks.js';
import { entryOf } from './removal.js';
import type { ReplicaPart } from './slices.js';

type Node = ReplicaPart<Locks, LockCommand, LockResult>;
type Ticket = HeldLock & { readonly name: string };

/** A waiter that leaves a free lock untaken for this time loses its ticket. */
const turnMs = 2000;

const prefix = 'rxraft:waiting:';

export function isTicket(name: string): boolean {
  return name.startsWith(prefix);
}

/** All waiters share one pass over each state. */
const firstTickets = new WeakMap<Locks, Map<string, Ticket>>();

function firstTicket(state: Locks, queue: string): Ticket | undefined {
  const known = firstTickets.get(state);
  if (known !== undefined) return known.get(queue);
  const first = new Map<string, Ticket>();
  for (const [name, held] of Object.entries(state)) {
    if (!isTicket(name)) continue;
    const key = name.slice(0, name.lastIndexOf('\n'));
    if (held.token < (first.get(key)?.token ?? Infinity)) first.set(key, { ...held, name });
  }
  firstTickets.set(state, first);
  return first.get(queue);
}

/**
 * Emits null while the owner must wait, and the `expired` of its request when it has the turn.
 * Holds a ticket with `hold` from the first wait on.
 */
export function turns(
  r: Node,
  name: string,
  owner: string,
  hold: (ticket: string) => Observable<unknown>,
): Observable<number | null> {
  const queue = prefix + name;
  const ticket = `${queue}\n${JSON.stringify(owner)}`;
  const first$ = r.select(
    (state) => firstTicket(wholeState(state), queue),
    (a, b) => a?.token === b?.token,
  );
  const removed$ = r
    .select((state) => Object.hasOwn(wholeState(state), ticket))
    .pipe(
      pairwise(),
      filter(([wasHeld]) => wasHeld),
    );
  const held$ = defer(() => hold(ticket)).pipe(takeUntil(removed$));
  const ticket$ = held$.pipe(repeat(), ignoreElements());
  // `first$` comes first: one state can both add a ticket and free the lock.
  return combineLatest([first$, availability(r, name, owner)]).pipe(
    switchMap(([first, expired]) => {
      if (expired === 'own') return of(0);
      if (expired === null || first === undefined || first.name === ticket) return of(expired);
      return removeUnused(r, first).pipe(startWith(null));
    }),
    connect((turn$) =>
      merge(
        turn$,
        turn$.pipe(
          filter((turn) => turn === null),
          take(1),
          switchMap(() => ticket$),
        ),
      ),
    ),
  );
}

/** Emits 0 for a free lock, null during the lease of another owner, and `renewed` after it. */
function availability(r: Node, name: string, owner: string): Observable<number | 'own' | null> {
  const holder$ = r.select(
    (state) => entryOf(wholeState(state), name),
    (a, b) => a?.renewed === b?.renewed,
  );
  return holder$.pipe(
    switchMap((held) => {
      if (held === undefined) return of(0);
      if (held.owner === owner) return of('own' as const);
      return timer(held.forMs, upkeepOf(r, held.forMs)).pipe(
        map(() => held.renewed),
        startWith(null),
      );
    }),
  );
}

function removeUnused(r: Node, { name, token, forMs }: Ticket): Observable<never> {
  const release$ = defer(() => r.dispatch({ type: 'release', name, token }));
  return interval(Math.min(turnMs, forMs), upkeepOf(r, turnMs)).pipe(
    exhaustMap(() => release$.pipe(catchError(() => EMPTY))),
    ignoreElements(),
  );
}
