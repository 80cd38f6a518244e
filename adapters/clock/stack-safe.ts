/** Keeps requests that are answered at once from overflowing the stack. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { Observable } from 'rxjs';
import { hasStackRoom } from '../../lib/stack.js';
import { defaultScheduler } from './turn-scheduler.js';

/** A check takes as long as a request. The room that it finds is enough for several. */
const requestsPerCheck = 4;
let uncheckedRequests = 0;

function isStackFull(): boolean {
  if (uncheckedRequests === 0) {
    if (!hasStackRoom()) return true;
    uncheckedRequests = requestsPerCheck;
  }
  uncheckedRequests -= 1;
  return false;
}

/**
 * For a request that may end during its subscription, for example with a refusal. `concatMap`,
 * `retry` and `repeat` then subscribe to the next request from within that call, so the stack grows
 * with each one. If the stack is nearly full, this operator passes the end on in the next turn,
 * which in a diagram is the same frame. Otherwise it changes nothing.
 */
export function stackSafe<T>(): MonoTypeOperatorFunction<T> {
  return (request$) =>
    new Observable((subscriber) => {
      let isSubscribing = true;
      let isPostponed: boolean | undefined;
      const pass = (notify: () => void): void => {
        isPostponed ??= isSubscribing && isStackFull();
        if (isPostponed) subscriber.add(defaultScheduler().schedule(notify));
        else notify();
      };
      // Adds the teardown first, so that `take` can end a source that emits synchronously.
      const linked$ = new Observable<T>((inner) => {
        subscriber.add(inner);
        request$.subscribe(inner);
      });
      linked$.subscribe({
        next: (value) => pass(() => subscriber.next(value)),
        error: (error: unknown) => pass(() => subscriber.error(error)),
        complete: () => pass(() => subscriber.complete()),
      });
      isSubscribing = false;
    });
}
