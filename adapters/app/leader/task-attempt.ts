/** Runs the code of a task once. */
import type { ObservableInput, SchedulerLike } from 'rxjs';
import { EMPTY, ignoreElements, Observable, observeOn, throwError, timeout } from 'rxjs';
import { cancellable } from '../../recipes/while-leader.js';
import type { TaskContext } from '../define.js';
import type { Runtime } from '../runtime.js';
import { tooLongError } from '../runtime.js';
import { parseInput } from '../schema.js';
import { reachable } from '../users.js';
import type { Timer } from './context.js';
import { optionsOf } from './timer-queue.js';

export type CallAs = (user: unknown, name: string, input: unknown) => Promise<unknown>;

/** Completes or errors as the task does. The watchdog covers the code up to its first `await`. */
export function attemptTask(
  runtime: Runtime,
  timer: Timer,
  callAs: CallAs,
  scheduler: SchedulerLike,
): Observable<never> {
  const { id: idempotencyKey, name, user, attempts: attempt } = timer;
  const { timeoutMs } = optionsOf(runtime.app, timer);
  const work = (signal: AbortSignal): ObservableInput<unknown> => {
    const task = reachable(runtime.app, 'task', name, { user, isTrusted: true });
    const run: TaskContext<unknown>['run'] = (command, input) => callAs(user, command, input);
    const context: TaskContext<unknown> = { user, idempotencyKey, attempt, signal, run };
    const result = task.run(context, parseInput(task.input, timer.input));
    const isAsync =
      'then' in Object(result) ||
      'subscribe' in Object(result) ||
      Symbol.asyncIterator in Object(result);
    return isAsync ? (result as ObservableInput<unknown>) : EMPTY;
  };
  const late$ = throwError(() => new Error(`it took longer than its timeoutMs of ${timeoutMs}`));
  return new Observable<unknown>((subscriber) => {
    const begin = scheduler.now();
    const hasReturned = runtime.watchdog(() => void cancellable(work).subscribe(subscriber));
    if (hasReturned) runtime.timed(`task ${name}`, scheduler.now() - begin);
    else subscriber.error(tooLongError(`task ${name}`));
  }).pipe(
    ignoreElements(),
    timeout({ first: timeoutMs, with: () => late$, scheduler }),
    // What follows must not run under the watchdog.
    observeOn(scheduler),
  );
}
