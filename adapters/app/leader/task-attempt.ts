/** Runs the code of a task once. */
import type { ObservableInput, SchedulerLike, Subscriber } from 'rxjs';
import {
  EMPTY,
  ignoreElements,
  Observable,
  observeOn,
  Subscription,
  tap,
  throwError,
  timeout,
} from 'rxjs';
import { cancellable } from '../../clock/cancellable.js';
import type { Procedure } from '../define.js';
import { Refused } from '../errors.js';
import { namesOf } from '../procedures.js';
import type { Runtime, WatchedTask } from '../runtime.js';
import { maxRunMs, slowMs, tooLongError } from '../runtime.js';
import { parseInput } from '../schema.js';
import type { Ending } from '../statistics.js';
import { reachable } from '../users.js';
import type { Timer } from './context.js';
import { optionsOf } from './timer-queue.js';

export type CallAs = (user: unknown, name: string, input: unknown) => Promise<unknown>;

/** Completes or errors as the task does. */
export function attemptTask(
  runtime: Runtime,
  { timer, isAlone }: { readonly timer: Timer; readonly isAlone: boolean },
  callAs: CallAs,
  scheduler: SchedulerLike,
): Observable<never> {
  const { id: idempotencyKey, name, user, attempts: attempt, cronTime } = timer;
  const { timeoutMs } = optionsOf(runtime.app, timer);
  const watched: WatchedTask = { name: `task ${name}`, isAlone, fault: null };
  const work = (signal: AbortSignal): ObservableInput<unknown> => {
    const task = reachable(runtime.app, 'task', name, { user, isTrusted: true });
    const run = (target: Procedure | string, input?: unknown): Promise<unknown> =>
      callAs(user, namesOf(runtime.app, target)[0], input);
    const context = { user, idempotencyKey, attempt, cronTime, signal, run };
    const result = task.run(context, parseInput(task.input, timer.input));
    const isAsync =
      'then' in Object(result) ||
      'subscribe' in Object(result) ||
      Symbol.asyncIterator in Object(result);
    return isAsync ? (result as ObservableInput<unknown>) : EMPTY;
  };
  const late$ = throwError(
    () => watched.fault ?? new Error(`it took longer than its timeoutMs of ${timeoutMs}`),
  );
  return cancellable(work).pipe(
    ignoreElements(),
    (attempt$) => runtime.taskWatcher?.watch(watched, attempt$) ?? attempt$,
    timeout({ first: timeoutMs, with: () => late$, scheduler }),
  );
}

interface Start {
  readonly name: string;
  readonly attempt$: Observable<never>;
  readonly subscriber: Subscriber<never>;
  beganAt: number;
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

  start(task: string, attempt$: Observable<never>): Observable<never> {
    const { runtime, scheduler } = this;
    let start: Start;
    const count = (ending: Ending): void =>
      runtime.statistics.of(task)?.add(ending, scheduler.now() - start.beganAt);
    const started$ = new Observable<never>((subscriber) => {
      start = { name: `task ${task}`, attempt$, subscriber, beganAt: 0 };
      this.waiting.add(start);
      if (this.next === null) this.schedule();
      return () => this.waiting.delete(start) && this.schedule();
    });
    return started$.pipe(
      tap({
        complete: () => count('result'),
        error: (error: unknown) => count(error instanceof Refused ? 'refusal' : 'fault'),
      }),
      // What follows must not run under the watchdog.
      observeOn(scheduler),
    );
  }

  private schedule(): void {
    const { scheduler, waiting } = this;
    const delayMs = Math.max(this.restsUntil - scheduler.now(), 0);
    this.next?.unsubscribe();
    this.next = waiting.size === 0 ? null : scheduler.schedule(() => this.runSlice(), delayMs);
  }

  /** Each start has its own turn: stopping a task drops all microtasks of its turn. */
  private runSlice(): void {
    const { scheduler, waiting } = this;
    const turns = (this.next = new Subscription());
    let end: number | undefined;
    for (const start of waiting) {
      const turn = (): void => {
        end ??= scheduler.now() + sliceMs;
        if (scheduler.now() <= end) this.run(start);
      };
      turns.add(scheduler.schedule(turn));
    }
    turns.add(scheduler.schedule(() => this.schedule()));
  }

  private run(start: Start): void {
    const { runtime, scheduler } = this;
    const { name, attempt$, subscriber } = start;
    const begin = (start.beganAt = scheduler.now());
    this.waiting.delete(start);
    const hasEnded = runtime.watchdog(() => void attempt$.subscribe(subscriber));
    const ms = scheduler.now() - begin;
    if (ms >= slowMs) this.restsUntil = begin + ms + restShare * Math.min(ms, maxRunMs);
    if (hasEnded) runtime.timed(name, ms);
    else subscriber.error(tooLongError(name));
  }
}
