/** The Observable of a write, such as `dispatch$`. Each of its outcomes stands for one command. */
import type { ObservableInput } from 'rxjs';
import { AsyncSubject, defer, Observable, tap } from 'rxjs';
import { stackSafe } from '../clock/stack-safe.js';

/**
 * Calls `send` for a subscription, and delivers its outcome: one value, or an error. Unsubscribing
 * can't withdraw a command. So if a subscription ends before its outcome, the next one takes over
 * that command, also if the outcome has arrived meanwhile.
 *
 *     send()               ------(r|)
 *     first subscription   ^--!
 *     second subscription      ^-(r|)      takes over the command
 *     third subscription            ^      calls `send` again
 *
 * A new command is sent only if none is left to take over. So the Observable never keeps more
 * commands than it has had subscriptions at one time, and nothing else refers to their outcomes.
 */
export function oncePerOutcome<T>(send: () => ObservableInput<T>): Observable<T> {
  const abandoned: AsyncSubject<T>[] = [];
  return defer(() => {
    const earlier$ = abandoned.shift();
    const outcome$ = earlier$ ?? new AsyncSubject<T>();
    let isDelivered = false;
    const command$ = new Observable<T>((subscriber) => {
      outcome$.subscribe(subscriber);
      if (earlier$ === undefined) defer(send).subscribe(outcome$);
    });
    return command$.pipe(
      stackSafe(),
      tap({
        next: () => (isDelivered = true),
        unsubscribe: () => isDelivered || abandoned.push(outcome$),
      }),
    );
  });
}
