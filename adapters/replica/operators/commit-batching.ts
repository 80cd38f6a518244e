/**
 * Delays commit updates, so that they travel with the next entries. The core calls the followers as
 * soon as everything is committed, so that they apply it. With a single client that is an extra
 * message and answer per follower and command.
 */
import type { OperatorFunction, SchedulerLike } from 'rxjs';
import { NEVER, Observable, Subscription, tap } from 'rxjs';
import type { Action, NetworkAction } from '../../../lib/action.js';
import type { Input } from '../../../lib/input.js';
import type { LogIndex, NodeId } from '../../../lib/position.js';

type Call<C> = Extract<NetworkAction<C, never>, { readonly message: unknown }>;

const receivers = (call: Call<unknown>): readonly NodeId[] =>
  call.type === 'sendMessage' ? [call.to] : call.to;

/** Does the second call reach all receivers of the first? */
function isToAllOf(first: Call<unknown> | null, second: Call<unknown>): boolean {
  return first === null || receivers(first).every((id) => receivers(second).includes(id));
}

/**
 * Wraps a core so that followers get a commit update with the next call, or alone after `waitMs` to
 * twice that. Heartbeats and calls for reads are not delayed. A pending update is sent when the
 * role changes, and dropped when a newer call reaches the same followers.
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
    new Observable((subscriber) => {
      let sentIndex: LogIndex = 0;
      let mustSend = false;
      let pending: Call<C> | null = null;
      let timer = Subscription.EMPTY;
      let isWaiting = false;

      const onInput = ({ type }: Input<C, S>): void => {
        if (type === 'readRequested' || type === 'timedOut') mustSend = true;
      };

      const flush = (): void => {
        const update = pending;
        pending = null;
        if (update !== null) subscriber.next(update);
      };

      /** One timer at a time: an update that came after its start waits for another period. */
      const startTimer = (): void => {
        if (isWaiting || pending === null || subscriber.closed) return;
        isWaiting = true;
        const update = pending;
        // The subscription of a scheduled action stays open after it has run.
        timer.unsubscribe();
        timer = scheduler.schedule(() => {
          isWaiting = false;
          if (pending === update) flush();
          else startTimer();
        }, waitMs);
      };

      const onAction = (action: Action<C, S>): void => {
        if (action.type === 'roleChanged') flush();
        if (!('message' in action) || action.message.type !== 'appendEntriesCall') {
          return subscriber.next(action);
        }
        const { entries, commitIndex } = action.message;
        // A call at another index asks a follower where its log ends: do not delay it.
        const isUpdate =
          entries.length === 0 &&
          entries.prevPosition.index === commitIndex &&
          commitIndex > sentIndex;
        const isDelayed = isUpdate && !mustSend;
        sentIndex = Math.max(sentIndex, commitIndex);
        mustSend = false;
        if (!isToAllOf(pending, action)) flush();
        pending = isDelayed ? action : null;
        if (isDelayed) startTimer();
        else subscriber.next(action);
      };

      subscriber.add(
        awaited$.subscribe(() => {
          if (pending === null) mustSend = true;
          flush();
        }),
      );
      subscriber.add(() => timer.unsubscribe());
      subscriber.add(
        core(input$.pipe(tap(onInput))).subscribe({
          next: onAction,
          error: (error: unknown) => subscriber.error(error),
          complete: () => {
            flush();
            subscriber.complete();
          },
        }),
      );
    });
}
