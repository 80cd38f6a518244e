/** Runs the code of a task once. */
import type { ObservableInput, SchedulerLike, Subscriber, Subscription } from 'rxjs';
import { EMPTY, ignoreElements, Observable, observeOn, throwError, timeout } from 'rxjs';
import { cancellable } from '../../recipes/while-leader.js';
import type { TaskContext } from '../define.js';
import type { Runtime } from '../runtime.js';
import { maxRunMs, slowMs, tooLongError } from '../runtime.js';
import { parseInput } from '../schema.js';
import { reachable } from '../users.js';
import type { Timer } from './context.js';
import { optionsOf } from './timer-queue.js';

export type CallAs = (user: unknown, name: string, input: unknown) => Promise<unknown>;

/** Completes or errors as the task does. */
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
  return cancellable(work).pipe(
    ignoreElements(),
    timeout({ first: timeoutMs, with: () => late$, scheduler }),
  );
}

interface Start {
  readonly name: string;
  readonly attempt$: Observable<never>;
  readonly subscriber: Subscriber<never>;
}

const sliceMs = 10;
/** After a slow slice, heartbeats and other work have the leader for this part of its time. */
const restShare = 1 / 4;

/** Begins attempts in slices. The watchdog covers each task up to its first `await`. */
export class TaskStarter {
  private readonly waiting = new Set<Start>();
  private restsUntil = -Infinity;
  private next: Subscription | null = null;

  constructor(
    private readonly runtime: Runtime,
    private readonly scheduler: SchedulerLike,
  ) {}

  start(name: string, attempt$: Observable<never>): Observable<never> {
    const started$ = new Observable<never>((subscriber) => {
      const start = { name, attempt$, subscriber };
      this.waiting.add(start);
      if (this.next === null) this.schedule();
      return () => this.waiting.delete(start) && this.schedule();
    });
    // What follows must not run under the watchdog.
    return started$.pipe(observeOn(this.scheduler));
  }

  private schedule(): void {
    const { scheduler, waiting } = this;
    const delayMs = Math.max(this.restsUntil - scheduler.now(), 0);
    this.next?.unsubscribe();
    this.next = waiting.size === 0 ? null : scheduler.schedule(() => this.runSlice(), delayMs);
  }

  private runSlice(): void {
    const { runtime, scheduler, waiting } = this;
    const begin = scheduler.now();
    let last: Start | undefined;
    const hasEnded = runtime.watchdog(() => {
      for (last of waiting) {
        const startedAt = scheduler.now();
        waiting.delete(last);
        last.attempt$.subscribe(last.subscriber);
        runtime.timed(last.name, scheduler.now() - startedAt);
        if (scheduler.now() - begin > sliceMs) return;
      }
    });
    const ms = scheduler.now() - begin;
    if (ms >= slowMs) this.restsUntil = begin + ms + restShare * Math.min(ms, maxRunMs);
    if (!hasEnded) last?.subscriber.error(tooLongError(last.name));
    this.schedule();
  }
}
