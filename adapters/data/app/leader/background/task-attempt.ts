/** Runs the code of a task once. It is ordinary code of the host, and never stopped by force. */
import type { ObservableInput, SchedulerLike } from 'rxjs';
import { EMPTY, ignoreElements, Observable, observeOn, tap, throwError, timeout } from 'rxjs';
import { cancellable, captureContext } from '../../../../clock/internal.js';
import { Slices } from '../../../store/internal.js';
import type { Procedure } from '../../model/define.js';
import { Refused } from '../../wire/errors.js';
import { namesOf } from '../../model/procedures.js';
import type { Runtime } from '../../run/runtime.js';
import { parseInput } from '../../model/schema.js';
import type { Ending } from '../../run/statistics.js';
import { runTimes } from '../../wire/time-limits.js';
import { reachable } from '../../model/users.js';
import type { Timer } from '../commands/context.js';
import { optionsOf } from './timer-queue.js';

export type CallAs = (
  user: unknown,
  name: string,
  input: unknown,
  signal: AbortSignal,
) => Promise<unknown>;

/** Completes or errors as the task does. */
export function attemptTask(
  runtime: Runtime,
  timer: Timer,
  callAs: CallAs,
  scheduler: SchedulerLike,
): Observable<never> {
  const { id: idempotencyKey, name, user, attempts: attempt, cronTime } = timer;
  const { timeoutMs } = optionsOf(runtime.app, timer);
  const work = (signal: AbortSignal): ObservableInput<unknown> => {
    const task = reachable(runtime.app, 'task', name, { user, isTrusted: true });
    const run = (target: Procedure | string, input?: unknown): Promise<unknown> =>
      callAs(user, namesOf(runtime.app, target)[0], input, signal);
    const context = { user, idempotencyKey, attempt, cronTime, signal, run };
    const result = task.run(context, parseInput(task.input, timer.input));
    const isAsync =
      'then' in Object(result) ||
      'subscribe' in Object(result) ||
      Symbol.asyncIterator in Object(result);
    return isAsync ? (result as ObservableInput<unknown>) : EMPTY;
  };
  const late$ = throwError(() => new Error(`it took longer than its timeoutMs of ${timeoutMs}`));
  return cancellable(`the task ${name}`, work).pipe(
    ignoreElements(),
    timeout({ first: timeoutMs, with: () => late$, scheduler }),
  );
}

/** Begins attempts in time slices: a task blocks its node up to its first `await`. */
export class TaskStarter {
  private readonly slices: Slices;

  constructor(
    private readonly runtime: Runtime,
    private readonly scheduler: SchedulerLike,
  ) {
    const { slowMs, pauseShare, defaultLimitMs } = runTimes;
    this.slices = new Slices(scheduler, (ms) =>
      ms < slowMs ? 0 : pauseShare * Math.min(ms, defaultLimitMs),
    );
  }

  start(task: string, attempt$: Observable<never>): Observable<never> {
    const { runtime, scheduler, slices } = this;
    let beganAt = 0;
    const count = (ending: Ending, error?: unknown): void =>
      runtime.statistics.of(task)?.add(ending, scheduler.now() - beganAt, 0, error);
    const started$ = new Observable<never>((subscriber) => {
      const begin = (): void => {
        beganAt = scheduler.now();
        // The next task of this slice must not inherit an `enterWith`.
        captureContext()(() => attempt$.subscribe(subscriber));
        runtime.timed(`task ${task}`, scheduler.now() - beganAt);
      };
      slices.runLater(begin);
      return () => slices.cancel(begin);
    });
    return started$.pipe(
      tap({
        complete: () => count('result'),
        error: (error: unknown) => count(error instanceof Refused ? 'refusal' : 'fault', error),
      }),
      // What follows must not run in the async context of the task.
      observeOn(scheduler),
    );
  }
}
