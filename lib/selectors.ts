/**
 * Operators that select what applications need from the actions of `raft(config)` or `loop(…)`.
 */
import type { MonoTypeOperatorFunction, OperatorFunction } from 'rxjs';
import { concatMap, distinctUntilChanged, filter, map, Observable, pipe, share, tap } from 'rxjs';
import type { Action, Role, StatusReport } from './action.js';
import { positionedEntries } from './entries.js';
import type { PositionedEntry } from './entries.js';
import type { LogIndex, NodeId } from './position.js';

const replayed = new Set(['roleChanged', 'configChanged', 'committed', 'statusChanged']);

/**
 * Like `share()`, but a late subscriber first gets the latest `roleChanged`, `configChanged`,
 * `committed` and `statusChanged`. So its selectors start with the current role, leader, commit
 * index and status. The node runs until its last subscriber leaves. A late subscriber gets no
 * earlier entries: for the state, use `state$` of the state machine.
 *
 *     const action$ = loop(core, adapters).pipe(shareNode());
 *
 *     action$.pipe(selectRole())     f--c--l------f-
 *     the same, subscribed later              l---f-
 */
export function shareNode<C, S>(): MonoTypeOperatorFunction<Action<C, S>> {
  return (action$) => {
    const latest = new Map<string, Action<C, S>>();
    const clear = (): void => latest.clear();
    const next = (action: Action<C, S>): void => {
      if (action.type === 'roleChanged') {
        // The new status ends this turn. Until then, the old one would contradict the role.
        const status = (latest.get('statusChanged') as StatusReport | undefined)?.status;
        if (status?.role !== action.role || status.term !== action.currentTerm) {
          latest.delete('statusChanged');
        }
      }
      if (replayed.has(action.type)) latest.set(action.type, action);
    };
    const shared$ = action$.pipe(
      tap({ next, error: clear, complete: clear, unsubscribe: clear }),
      share(),
    );
    return new Observable((subscriber) => {
      const earlier = [...latest.values()];
      const subscription = shared$.subscribe(subscriber);
      // A subscriber may make the node act during the replay.
      for (const action of earlier) if (latest.get(action.type) === action) subscriber.next(action);
      return subscription;
    });
  };
}

/**
 * Emits the actions of these types.
 *
 *     -(rs)--m--a----c-
 *     ofType('apply', 'committed')
 *     ----------a----c-
 */
export function ofType<A extends { readonly type: string }, T extends A['type']>(
  ...types: readonly T[]
): OperatorFunction<A, Extract<A, { readonly type: T }>> {
  const wanted = new Set<string>(types);
  return filter((action): action is Extract<A, { readonly type: T }> => wanted.has(action.type));
}

/**
 * Emits the role of the node whenever it changes.
 *
 *     -(F)--C----L-----F-
 *     selectRole()
 *     -f----c----l-----f-
 */
export function selectRole(): OperatorFunction<Action, Role> {
  return pipe(
    ofType<Action, 'roleChanged'>('roleChanged'),
    map((action) => action.role),
    distinctUntilChanged(),
  );
}

/**
 * Emits the leader whenever it changes, null while it is unknown.
 *
 *     -(F)--C----L-----F-
 *     selectLeader()
 *     -0---------a-----b-
 */
export function selectLeader(): OperatorFunction<Action, NodeId | null> {
  return pipe(
    ofType<Action, 'roleChanged'>('roleChanged'),
    map((action) => action.leaderId),
    distinctUntilChanged(),
  );
}

/** Emits the commit index whenever it grows. */
export function selectCommitIndex(): OperatorFunction<Action, LogIndex> {
  return pipe(
    ofType<Action, 'committed'>('committed'),
    map((action) => action.commitIndex),
  );
}

/**
 * Emits the committed entries one by one, in the order of the log: commands, configurations and
 * no-op entries. After a `restore` it continues after the snapshot.
 *
 * After a restart, the state machine has the stored log at once. This selector emits the stored
 * entries a moment later, when the clock first fires or the node first writes or sends. So every
 * selector that you subscribe at the start gets them.
 */
export function selectCommitted<C>(): OperatorFunction<Action<C>, PositionedEntry<C>> {
  return pipe(
    ofType<Action<C>, 'apply'>('apply'),
    concatMap((action) => positionedEntries(action.entries)),
  );
}
