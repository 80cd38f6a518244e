/** The `Room` that a program holds. */
import type { Observable, ObservableInput } from 'rxjs';
import {
  BehaviorSubject,
  catchError,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  finalize,
  first,
  from,
  map,
  mergeWith,
  NEVER,
  of,
  pipe,
  share,
  shareReplay,
  switchMap,
  take,
  takeUntil,
  tap,
  throwError,
  throwIfEmpty,
  timeout,
  timer,
} from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import { observablePromise } from '../../clock/internal.js';
import { NotApplied, NotLeader, OutcomeUnknown } from '../../errors.js';
import { oncePerOutcome } from '../../state-machine/internal.js';
import { decodeAbout } from './about.js';
import type { RunningMember } from './member.js';
import { beginNewHistory } from './new-history.js';
import type { Member, Room } from './options.js';
import type { Newcomer } from './presence.js';
import type { Runs } from './runs.js';
import type { RoomView } from './view.js';

export function roomOn<State, Command, Result, About>(
  runs: Runs<State, Command, Result>,
): Room<State, Command, Result, About> {
  type Run = RunningMember<State, Command, Result>;
  const { ended$ } = runs;
  const { scheduler } = runs.settings;
  const ofEachRun = <T>(select: (run: Run) => Observable<T>): Observable<T> =>
    runs.run$.pipe(switchMap(select), takeUntil(ended$));
  const view$ = ofEachRun((run) => run.view$);
  const part = <Part>(select: (view: RoomView) => Part): Observable<Part> =>
    view$.pipe(
      map(select),
      distinctUntilChanged(Object.is, (each) => JSON.stringify(each)),
    );
  const decoded = (members: readonly Member<string>[]): Member<About>[] =>
    members.map((each) => ({ ...each, about: decodeAbout(each.about) as About }));

  const pending$ = new BehaviorSubject(0);
  const request = <T>(answer: ObservableInput<T>): Promise<T> => {
    pending$.next(pending$.value + 1);
    const answer$ = from(answer).pipe(
      tap({ error: (error: unknown) => explain(error, runs.current.identity.history) }),
      finalize(() => pending$.next(pending$.value - 1)),
    );
    return observablePromise(answer$, scheduler);
  };

  const until = (end$: Observable<unknown>) =>
    pipe(
      takeUntil(end$),
      throwIfEmpty(
        () => new OutcomeUnknown('the room has ended: await the call, then unsubscribe'),
      ),
      map(() => undefined),
    );
  const inThisRun = (work: (run: Run) => Observable<unknown>): Observable<undefined> =>
    defer(() => work(runs.current).pipe(until(runs.current.ended$)));
  const left$ = inThisRun((run) =>
    pending$.pipe(
      // Without a leader, a program that goes on dispatching always has a pending command.
      mergeWith(failWithoutLeader(run)),
      first((count) => count === 0),
      switchMap(() => leave(run)),
    ),
  ).pipe(
    tap({ complete: () => runs.subscriber.complete() }),
    shareReplay({ bufferSize: 1, refCount: true }),
  );
  // Calls that overlap must not begin two histories.
  const alone$ = inThisRun(beginNewHistory).pipe(share());
  const rejoined$ = defer(() => rejoin(runs)).pipe(until(ended$), share());

  return {
    get id() {
      return runs.current.identity.id;
    },
    state$: ofEachRun(({ view$, node, replica }) =>
      view$.pipe(
        // A newcomer must not show the initial state, as if the room were empty.
        filter(({ status }) => status.phase === 'ready' || node.stored.commit > 0),
        take(1),
        switchMap(() => replica.state$),
        // Only the room's Observable errors, so that one `retry` is enough.
        catchError(() => EMPTY),
      ),
    ),
    applied$: ofEachRun(({ listener }) => listener.applied$),
    action$: ofEachRun(({ action$ }) => action$),
    members$: part(({ members }) => members).pipe(map(decoded)),
    status$: part(({ status }) => status).pipe(
      map((status) => ({ ...status, waitingFor: decoded(status.waitingFor) })),
    ),
    dispatch: (command, how) => request(runs.current.replica.dispatch(command, how)),
    dispatch$: (command, how) => {
      const run = runs.current;
      const answer$ = run.replica.dispatch$(command, how);
      return oncePerOutcome(() =>
        request(run === runs.current ? answer$ : runs.current.replica.dispatch$(command, how)),
      );
    },
    read: (selector, how) => request(runs.current.replica.read(selector, how)),
    leave: () => observablePromise(left$, scheduler),
    continueAlone: () => observablePromise(alone$, scheduler),
    rejoin: () => observablePromise(rejoined$, scheduler),
  };
}

function explain(error: unknown, history: string | null): void {
  if (!(error instanceof NotLeader)) return;
  error.message =
    history === null
      ? 'no leader has added this member: check the name and the relay, wait for a majority of ' +
        'the members, or found the room with create: true'
      : 'the room has no leader: try again when a majority of its voters is online';
}

function notTakenOver(): Observable<never> {
  const text = 'the others did not take over in time: try again, or unsubscribe';
  return throwError(() => new NotApplied(text));
}

/** Errors when the room has had no leader for `timeoutMs`. */
function failWithoutLeader<State, Command, Result>({
  view$,
  settings: { timeoutMs, scheduler },
}: RunningMember<State, Command, Result>): Observable<never> {
  return view$.pipe(
    map(({ status }) => status.phase === 'waiting'),
    distinctUntilChanged(),
    switchMap((isWaiting) => (isWaiting ? timer(timeoutMs, scheduler) : NEVER)),
    switchMap(notTakenOver),
  );
}

/** Emits when the room no longer needs this member, or has no other one. */
function leave<State, Command, Result>(
  member: RunningMember<State, Command, Result>,
): Observable<unknown> {
  const { presence, identity, node } = member;
  const { timeoutMs, scheduler } = member.settings;
  const isLast = (): boolean =>
    member.isOnlyVoter &&
    [...presence.online].every(
      ([id, { isLeaving, mayVote }]) =>
        mayVote === false || (isLeaving && (id === node.id || !node.replicated.notes.has(id))),
    );
  const isOut = (view: RoomView): boolean =>
    view.othersIfOutside !== null ||
    view.isReturning ||
    (!member.mayVote && view.status.phase === 'waiting');
  member.setLeaving(true);
  return member.view$.pipe(
    first((view) => isOut(view) || identity.history === null || isLast()),
    timeout({ first: timeoutMs, scheduler, with: notTakenOver }),
    tap({ error: () => member.setLeaving(false) }),
    // The last member has the newest data, and must not give it up when it returns.
    switchMap((view) => (isOut(view) && identity.history ? member.identified.saveLeft$ : of(null))),
  );
}

/** Emits when the member is ready in the rival's room. */
function rejoin<State, Command, Result>(runs: Runs<State, Command, Result>): Observable<unknown> {
  const { timeoutMs, scheduler } = runs.settings;
  if (runs.current.identified.store.erase === undefined) {
    throw new NotApplied('this store has no function erase: open the room with an empty store');
  }
  const within = <T>(error: () => Error) =>
    timeout<T, Observable<never>>({ first: timeoutMs, scheduler, with: () => throwError(error) });
  const notAdded = (): Error =>
    new NotApplied(
      runs.current.presence.isOutdated
        ? 'another page has a newer reducer: reload, and try again. This member keeps its data'
        : 'no rival has added this member, so it keeps its data: the rival must be online, have ' +
            'a leader and a free place, and have the same initialState',
    );
  const notReady = (): Error =>
    new OutcomeUnknown(
      'this member has given up its data, and still joins the other room: wait for the phase ready',
    );
  const ready = (id: NodeId): Observable<unknown> =>
    runs.run$.pipe(
      first(({ identity }) => identity.id === id),
      switchMap(({ view$ }) => view$),
      first(({ status }) => status.phase === 'ready'),
    );
  return runs.changeSides$.pipe(
    within<Newcomer>(notAdded),
    switchMap(({ id }) => ready(id).pipe(within(notReady))),
  );
}
