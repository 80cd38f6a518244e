/** What `replica` and `bareReplica` of the first release share. */
import { BehaviorSubject, filter, type Observable, tap } from 'rxjs';
import * as errors from '../errors.js';
import type * as current from '../reducer/options.js';
import { selectFrom } from '../reducer/select.js';
import type { ReplicaStatus as CurrentStatus } from '../replica/status.js';
import { limitNames } from './options.js';

export const replicaNames = { ...limitNames, patienceMs: 'timeoutMs' } as const;

/** @deprecated Use `ChangeRefusalReason`. `changeVoters` never gives the two old reasons. */
export type ChangeFault = errors.ChangeRefusalReason | 'silent' | 'stranger';

export interface ChangeRefused extends Omit<errors.ChangeRefused, 'reason'> {
  readonly reason: ChangeFault;
}

export const ChangeRefused = errors.ChangeRefused as new (
  reason: ChangeFault,
  text: string,
) => ChangeRefused;

export type ReplicaStatus = Omit<CurrentStatus, 'priority' | 'version'>;

/** A program may implement it, so it lacks all that was added later. */
export interface Replica<State, Command, Result> extends Omit<
  current.Replica<State, Command, Result>,
  'scheduler' | 'started' | 'status$' | 'select'
> {
  readonly status$: Observable<ReplicaStatus>;
  readonly select: <Part>(
    selector: (state: State) => Part,
    isEqual?: (a: Part, b: Part) => boolean,
  ) => Observable<Part>;
}

/** Shows `initialState` until the stored state is loaded, and stops at once. */
export function firstReplica<State, Command, Result>(
  node: current.Replica<State, Command, Result>,
  initialState: State,
): current.Replica<State, Command, Result> {
  const shown$ = new BehaviorSubject(initialState);
  let isLoaded = false;
  node.state$
    .pipe(
      tap(() => (isLoaded = true)),
      filter((state) => state !== shown$.value),
    )
    .subscribe(shown$);
  const shown = (): State => (isLoaded ? node.state : initialState);
  // A spread would read `state` too early, and cause a warning.
  const { id, scheduler, started, role$, leader$, isLeader$, status$ } = node;
  const { dispatch, dispatch$, changeVoters } = node;
  return {
    id,
    scheduler,
    started,
    role$,
    leader$,
    isLeader$,
    status$,
    dispatch,
    dispatch$,
    changeVoters,
    state$: shown$.asObservable(),
    get state() {
      return shown();
    },
    select: selectFrom(shown$, shown),
    read: (selector, how) =>
      how?.consistency === 'stale'
        ? new Promise((resolve) => resolve(selector(shown())))
        : node.read(selector, how),
    stop: () => {
      // The second call ends the wait for the handover.
      void node.stop();
      return node.stop();
    },
  };
}
