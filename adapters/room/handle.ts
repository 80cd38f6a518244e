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
} from 'rxjs';
import { observablePromise } from '../clock/virtual-time.js';
import { NotApplied, NotLeader, OutcomeUnknown } from '../errors.js';
import { decodeAbout } from './about.js';
import type { RunningMember } from './member.js';
import { beginNewHistory } from './new-history.js';
import type { Member, Room } from './options.js';
import type { RoomView } from './view.js';

export function roomOn<State, Command, Result, About>(
  member: RunningMember<State, Command, Result>,
): Room<State, Command, Result, About> {
  const { identity, replica, ended$ } = member;
  const { scheduler } = member.settings;
  const view$ = member.view$.pipe(takeUntil(ended$));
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
      tap({ error: (error: unknown) => explain(error, identity.history) }),
      finalize(() => pending$.next(pending$.value - 1)),
    );
    return observablePromise(answer$, scheduler);
  };

  const whileOpen = pipe(
    takeUntil(ended$),
    throwIfEmpty(() => new OutcomeUnknown('the room has ended: await the call, then unsubscribe')),
    map(() => undefined),
  );
  const left$ = pending$.pipe(
    first((count) => count === 0),
    switchMap(() => leave(member)),
    whileOpen,
    tap({ complete: () => member.subscriber.complete() }),
    shareReplay({ bufferSize: 1, refCount: true }),
  );
  // Calls that overlap must not begin two histories.
  const alone$ = beginNewHistory(member).pipe(whileOpen, share());

  return {
    id: identity.id,
    // A newcomer must not show the initial state, as if the room were empty.
    state$: view$.pipe(
      filter(({ status }) => status.phase === 'ready' || member.node.stored.commit > 0),
      take(1),
      switchMap(() => replica.state$),
      // Only the room's Observable errors, so that one `retry` is enough.
      catchError(() => EMPTY),
      takeUntil(ended$),
    ),
    members$: part(({ members }) => members).pipe(map(decoded)),
    status$: part(({ status }) => status).pipe(
      map((status) => ({ ...status, waitingFor: decoded(status.waitingFor) })),
    ),
    dispatch: (command, how) => request(replica.dispatch(command, how)),
    dispatch$: (command, how) => {
      const answer$ = replica.dispatch$(command, how);
      return defer(() => request(answer$));
    },
    read: (selector, how) => request(replica.read(selector, how)),
    leave: () => observablePromise(left$, scheduler),
    continueAlone: () => observablePromise(alone$, scheduler),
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

/** Emits when the room no longer needs this member, or has no other one. */
function leave<State, Command, Result>(
  member: RunningMember<State, Command, Result>,
): Observable<unknown> {
  const { presence, identity, node } = member;
  const { timeoutMs, scheduler } = member.settings;
  const isLast = (): boolean =>
    member.isOnlyVoter &&
    [...presence.online].every(
      ([id, { isLeaving }]) => isLeaving && (id === node.id || !node.replicated.notes.has(id)),
    );
  const late$ = throwError(
    () => new NotApplied('the others did not take over in time: try again, or unsubscribe'),
  );
  member.setLeaving(true);
  return member.view$.pipe(
    first((view) => view.othersIfOutside !== null || identity.history === null || isLast()),
    timeout({ first: timeoutMs, scheduler, with: () => late$ }),
    tap({ error: () => member.setLeaving(false) }),
  );
}
