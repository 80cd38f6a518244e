/** The status of a node, for health checks and metrics. */
import type { MonoTypeOperatorFunction, OperatorFunction } from 'rxjs';
import { defer, distinctUntilChanged, filter, map, pipe, tap } from 'rxjs';
import type { Action } from './action.js';
import type { RaftStatus } from './raft-status.js';
import { isSameStatus } from './raft-status.js';

/**
 * Emits the status of the node whenever it has changed. An idle cluster whose members answer emits
 * nothing. The node reports its status after each turn with actions, so a change without one,
 * such as the answer of a slower follower, shows with the next heartbeat. A node that has ended, or
 * whose timeouts `withoutCandidacy` holds back, has no actions, so its last status stays.
 * On `action$` of a replica it agrees with `status$`: the node is not ready while it loads its
 * state, and it ends as a follower without a leader.
 *
 *     -(F)--C----L--h--h--h--h-      F, C, L roleChanged, h a heartbeat, which c does not answer
 *     selectStatus()
 *     -f----c----l-----1--2--3-      1, 2, 3: silentHeartbeats of c
 *
 * It errors with a TypeError if it misses `roleChanged` or `statusChanged`. So use `shareNode()`
 * instead of `share()` if you subscribe later.
 *
 * @example
 * ```ts
 * import { distinctUntilChanged, map, type Observable } from 'rxjs';
 * import { selectStatus, type Action } from 'rxraft';
 *
 * declare const action$: Observable<Action>; // loop(core, adapters).pipe(shareNode())
 *
 * export const isReady$ = action$.pipe(
 *   selectStatus(),
 *   map(({ isReady }) => isReady),
 *   distinctUntilChanged(),
 * );
 * ```
 */
export function selectStatus(): OperatorFunction<Action, RaftStatus> {
  return pipe(
    requireStatus('selectStatus'),
    filter((action) => action.type === 'statusChanged'),
    map(({ status }) => status),
    distinctUntilChanged(isSameStatus),
  );
}

/** Errors instead of waiting for a status that an idle node never reports again. */
export function requireStatus(name: string): MonoTypeOperatorFunction<Action> {
  return (action$) =>
    defer(() => {
      let hasStatus = false;
      let roles = 0;
      let timers = 0;
      return action$.pipe(
        tap(({ type }) => {
          hasStatus ||= type === 'statusChanged';
          if (type === 'roleChanged') roles += 1;
          else if (type === 'setElectionTimeout') timers += 1;
          else return;
          // The first turn of a node has one role, one timer and its status, in this order.
          if (roles > 0 && (hasStatus || (roles === 1 && timers <= 1))) return;
          throw new TypeError(
            `${name} needs the actions roleChanged and statusChanged: share the loop with ` +
              'shareNode() instead of share(), and pass it without an operator that filters them',
          );
        }),
      );
    });
}
