/** A replica delays its commit updates on each network, unless somebody waits for one. */
import type { Observable, OperatorFunction, SchedulerLike } from 'rxjs';
import { defer, map, merge, NEVER, Subject, tap } from 'rxjs';
import type { Action, Input } from '../../../../lib/index.js';
import type { Urgency } from '../../../network/internal.js';
import { delayCommitUpdates } from '../../../network/internal.js';

/**
 * Wraps a core so that followers get a commit update with the next call, or alone after `waitMs` to
 * twice that. Heartbeats and calls for reads are not delayed.
 *
 * With `waitMs` of three frames:
 *
 *     core                -u-e-u-----(ur)-     u: a call with only a commit update,
 *     batched             ---e----u--(ur)-     e: a call with entries, r: a change of the role
 *
 * `scheduler` must have timers. When `awaited$` emits, the newest update is not delayed.
 */
export function batchCommitNotifications<C, S>(
  core: OperatorFunction<Input<C, S>, Action<C, S>>,
  scheduler: SchedulerLike,
  waitMs = 5,
  awaited$: Observable<void> = NEVER,
): OperatorFunction<Input<C, S>, Action<C, S>> {
  return (input$) =>
    defer(() => {
      const next$ = new Subject<Urgency>();
      const onInput = ({ type }: Input<C, S>): void => {
        if (type === 'readRequested' || type === 'timedOut') next$.next('next');
      };
      const urgency$ = merge(next$, awaited$.pipe(map((): Urgency => 'newest')));
      return core(input$.pipe(tap(onInput))).pipe(delayCommitUpdates(scheduler, waitMs, urgency$));
    });
}
