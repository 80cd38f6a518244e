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
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  filter,
  finalize,
  ignoreElements,
  interval,
  map,
  merge,
  of,
  pairwise,
  repeat,
  ReplaySubject,
  share,
  startWith,
  switchMap,
  take,
  connect,
  takeUntil,
  timer,
} from 'rxjs';
import { wholeState } from '../reducer/state/views.js';
import { upkeepOf } from '../../clock/internal.js';
import type { HeldLock, LockCommand, LockResult, Locks } from './locks.js';
import { entryOf } from './removal.js';
import type { ReplicaPart } from './slices.js';
import { pathOf } from './slices.js';

type Node = ReplicaPart<Locks, LockCommand, LockResult>;
type Ticket = HeldLock & { readonly name: string };

interface Waiter {
  readonly owner: string;
  /** The name of its ticket. */
  readonly ticket: string;
}

/** What a node knows about a lock and its tickets. */
interface Queue {
  readonly first: Ticket | undefined;
  readonly holder: string | undefined;
  /** 0 for a free lock, null during the lease of its holder, and `renewed` after it. */
  readonly expired: number | null;
}

interface Followed {
  readonly queue$: Observable<Queue>;
  readonly waiters: Set<Waiter>;
}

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
  for (const name of Object.keys(state)) {
    if (!isTicket(name)) continue;
    const held = state[name] as HeldLock;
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
  const ticket = `${prefix}${name}\n${JSON.stringify(owner)}`;
  const waiter = { owner, ticket };
  const removed$ = r
    .select((state) => Object.hasOwn(wholeState(state), ticket))
    .pipe(
      pairwise(),
      filter(([wasHeld]) => wasHeld),
    );
  const held$ = defer(() => hold(ticket)).pipe(takeUntil(removed$));
  const ticket$ = held$.pipe(repeat(), ignoreElements());
  return followQueue(r, name, waiter).pipe(
    map((queue) => turnOf(waiter, queue)),
    distinctUntilChanged((before, turn) => before === null && turn === null),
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

function turnOf({ owner, ticket }: Waiter, { first, holder, expired }: Queue): number | null {
  if (holder === owner) return 0;
  return first === undefined || first.name === ticket ? expired : null;
}

/** Keyed by the `status$` of a replica, and then by slice and lock. */
const followed = new WeakMap<object, Map<string, Followed>>();

/** The waiters of one node for one lock share one view of the state, and its timers. */
function followQueue(r: Node, name: string, waiter: Waiter): Observable<Queue> {
  const ofReplica = followed.get(r.status$) ?? new Map<string, Followed>();
  followed.set(r.status$, ofReplica);
  const key = JSON.stringify([...pathOf(r), name]);
  return defer(() => {
    const waiters = ofReplica.get(key)?.waiters ?? new Set();
    const queue$ = ofReplica.get(key)?.queue$ ?? watchQueue(r, name, waiters);
    // The same call may be subscribed twice.
    const own = { ...waiter };
    ofReplica.set(key, { queue$, waiters: waiters.add(own) });
    return queue$.pipe(
      finalize(() => {
        waiters.delete(own);
        if (waiters.size === 0) ofReplica.delete(key);
      }),
    );
  });
}

function watchQueue(r: Node, name: string, waiters: ReadonlySet<Waiter>): Observable<Queue> {
  const first$ = r.select(
    (state) => firstTicket(wholeState(state), prefix + name),
    (a, b) => a?.token === b?.token,
  );
  // `first$` comes first: one state can both add a ticket and free the lock.
  return combineLatest([first$, availability(r, name)]).pipe(
    switchMap(([first, lock]) => {
      const queue = { first, ...lock };
      if (first === undefined || lock.expired === null) return of(queue);
      const isInTheWay = (): boolean => [...waiters].some((each) => turnOf(each, queue) === null);
      return removeUnused(r, first, isInTheWay).pipe(startWith(queue));
    }),
    share({ connector: () => new ReplaySubject(1) }),
  );
}

function availability(r: Node, name: string): Observable<Omit<Queue, 'first'>> {
  const holder$ = r.select(
    (state) => entryOf(wholeState(state), name),
    (a, b) => a?.renewed === b?.renewed,
  );
  return holder$.pipe(
    switchMap((held) => {
      if (held === undefined) return of({ holder: undefined, expired: 0 });
      return timer(held.forMs, upkeepOf(r, held.forMs)).pipe(
        map(() => held.renewed),
        startWith(null),
        map((expired) => ({ holder: held.owner, expired })),
      );
    }),
  );
}

function removeUnused(
  r: Node,
  { name, token, forMs }: Ticket,
  isInTheWay: () => boolean,
): Observable<never> {
  const release$ = defer(() => r.dispatch({ type: 'release', name, token }));
  return interval(Math.min(turnMs, forMs), upkeepOf(r, turnMs)).pipe(
    filter(isInTheWay),
    exhaustMap(() => release$.pipe(catchError(() => EMPTY))),
    ignoreElements(),
  );
}
