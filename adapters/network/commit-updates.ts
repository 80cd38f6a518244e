/**
 * Delays commit updates, so that they travel with the next entries. The core calls the followers as
 * soon as everything is committed, so that they apply it. With a single client that is an extra
 * message and answer per follower and command.
 */
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs';
import { NEVER, Observable, Subscription } from 'rxjs';
import type { Action, NetworkAction } from '../../lib/action.js';
import type { LogIndex, NodeId } from '../../lib/position.js';

type Call = Extract<NetworkAction, { readonly message: unknown }>;

const receivers = (call: Call): readonly NodeId[] =>
  call.type === 'sendMessage' ? [call.to] : call.to;

/** Does the second call reach all receivers of the first? */
function isToAllOf(first: Call | null, second: Call): boolean {
  return first === null || receivers(first).every((id) => receivers(second).includes(id));
}

/** `next`: the next call is not delayed. `newest`: a pending update is sent, or else the next. */
export type Urgency = 'next' | 'newest';

/**
 * Followers get a commit update with the next call, or alone after `waitMs` to twice that. A
 * pending update is sent when the role changes or the actions complete, and dropped when a newer
 * call reaches the same followers.
 */
export function delayCommitUpdates<A extends Action>(
  scheduler: SchedulerLike,
  waitMs: number,
  urgency$: Observable<Urgency> = NEVER,
): MonoTypeOperatorFunction<A> {
  return (action$) =>
    new Observable((subscriber) => {
      let sentIndex: LogIndex = 0;
      let mustSend = false;
      let pending: (A & Call) | null = null;
      let timer = Subscription.EMPTY;
      let isWaiting = false;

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

      const onAction = (given: A): void => {
        const action: Action = given;
        if (action.type === 'roleChanged') flush();
        if (!('message' in action) || action.message.type !== 'appendEntriesCall') {
          return subscriber.next(given);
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
        pending = isDelayed ? (given as A & Call) : null;
        if (isDelayed) startTimer();
        else subscriber.next(given);
      };

      subscriber.add(
        urgency$.subscribe((urgency) => {
          if (urgency === 'next' || pending === null) mustSend = true;
          else flush();
        }),
      );
      subscriber.add(() => timer.unsubscribe());
      subscriber.add(
        action$.subscribe({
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
