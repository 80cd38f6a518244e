/** Runs the commands and tasks that are due, on the leader. */
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  defer,
  EMPTY,
  endWith,
  finalize,
  ignoreElements,
  merge,
  mergeMap,
  of,
  retry,
  Subject,
  switchMap,
  tap,
  throwError,
  timeout,
  timer as wait,
} from 'rxjs';
import { promiseOf } from '../../clock/virtual-time.js';
import { errorMessage } from '../../errors.js';
import { atDeadlines } from '../../key-value/deadlines.js';
import { cancellable } from '../../recipes/while-leader.js';
import type { NodeView } from '../../replica/node-view.js';
import type { AppState } from '../data/app-state.js';
import { keepFailedMs } from '../data/app-state.js';
import { timersTable } from '../data/layout.js';
import { Reader } from '../data/reader.js';
import type { TaskContext, TaskOptions } from '../define.js';
import { procedureOf } from '../define.js';
import { isUnavailable, Refused } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { parseInput } from '../schema.js';
import { reachable } from '../users.js';
import type { Chain } from './chain.js';
import type { Timer } from './context.js';
import { runCommand, setTimer, timersOf } from './context.js';
import type { Draft } from './draft.js';

const defaults = { attempts: 20, backoffMs: 1000, timeoutMs: 30_000 };
const maxBackoffMs = 3_600_000;
const migrationRetryMs = 1000;
const logRetry = { count: 20, delayMs: 100 };
const timersPerStep = 100;
const maxRunningTasks = 32;

export type CallAs = (user: unknown, name: string, input: unknown) => Promise<unknown>;

/** Changes a timer. Returns what to do once that is committed. */
type Step = (draft: Draft, key: string, timer: Timer) => (() => void) | null;

/** Infinity: the queue is empty. */
export function nextDue(state: AppState, queue: Timer['queue']): number {
  return (state.loaded && timersOf(new Reader(state)).byTime(queue).first()?.at) ?? Infinity;
}

export class Timers<S> {
  private readonly claimed$ = new Subject<readonly [key: string, timer: Timer]>();
  private runningTasks = 0;
  /** Caches `nextDue`, which is read after each batch. */
  private readonly due = new Map<Timer['queue'], number>();

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView<S>,
    private readonly chain: Chain,
    private readonly callAs: CallAs,
  ) {}

  run(): Observable<never> {
    const { change$, dropped$ } = this.runtime.state;
    const tasks$ = this.claimed$.pipe(mergeMap(([key, timer]) => this.runTask(key, timer)));
    return merge(
      change$.pipe(tap(({ key }) => key.startsWith(timersTable) && this.due.clear())),
      dropped$.pipe(tap(() => this.due.clear())),
      this.node.tracker.whileLeader(tasks$),
      this.serve('command', this.fire),
      this.serve('task', this.claim, () => maxRunningTasks - this.runningTasks),
      this.serve('failed', remove),
    ).pipe(ignoreElements());
  }

  private serve(
    queue: Timer['queue'],
    step: Step,
    room = (): number => timersPerStep,
  ): Observable<never> {
    const { state } = this.runtime;
    const next = (): number => {
      if (room() <= 0 || state.loaded === null) return Infinity;
      if (!this.due.has(queue)) this.due.set(queue, nextDue(state, queue));
      return this.due.get(queue) ?? Infinity;
    };
    const onDue = (): Observable<unknown> => {
      const due = timersOf(new Reader(state)).byTime(queue).range({ lte: state.now() });
      const entries = due.take(Math.max(room(), 0)).entries();
      return merge(...entries.map(([key, timer]) => this.change(key, timer, step)));
    };
    return atDeadlines(this.node, { next, now: state.now, onDue });
  }

  /** Does nothing if the timer was cancelled, replaced or handled since it was seen. */
  private change(key: string, seen: Timer, step: Step): Observable<unknown> {
    const work = (draft: Draft): ReturnType<Step> => {
      const timer = timersOf(draft).get(key);
      const isSame =
        timer?.id === seen.id && timer.at === seen.at && timer.attempts === seen.attempts;
      return isSame ? step(draft, key, timer) : null;
    };
    return defer(() =>
      promiseOf<ReturnType<Step>>(
        (receiver) => this.chain.run(work, receiver),
        this.node.scheduler,
      ),
    ).pipe(
      // An overloaded log must not cost a task an attempt.
      retry({ count: logRetry.count, delay: () => wait(logRetry.delayMs, this.node.scheduler) }),
      tap((onCommitted) => onCommitted?.()),
    );
  }

  private readonly fire: Step = (draft, key, timer) => {
    const { app, limits } = this.runtime;
    const timers = timersOf(draft);
    // The command may change its input in place.
    const call = timers.get(key) as Timer;
    timers.delete(key);
    try {
      const command = reachable(app, 'command', timer.name, { user: timer.user, isTrusted: true });
      draft.run('a command', limits.recordsRead, () => runCommand(app, draft, command, call));
    } catch (error) {
      if (isUnavailable(error)) timers.set(key, { ...timer, at: draft.now + migrationRetryMs });
      else if (!(error instanceof Refused)) {
        return this.failWith(error)(draft, key, { ...timer, attempts: timer.attempts + 1 });
      }
    }
    return null;
  };

  /** Counts the attempt first, so that a task that ends its process does not run without end. */
  private readonly claim: Step = (draft, key, timer) => {
    const { attempts, timeoutMs, backoffMs } = this.optionsOf(timer);
    if (timer.attempts >= attempts) {
      return this.failWith(new Error('its leader was lost during the last attempt'))(
        draft,
        key,
        timer,
      );
    }
    const claimed = {
      ...timer,
      attempts: timer.attempts + 1,
      at: draft.now + timeoutMs + Math.min(backoffMs, 1000),
    };
    timersOf(draft).set(key, claimed);
    return () => this.claimed$.next([key, claimed]);
  };

  private runTask(key: string, timer: Timer): Observable<unknown> {
    const { id: idempotencyKey, name, user, attempts: attempt } = timer;
    const { timeoutMs } = this.optionsOf(timer);
    const work = (signal: AbortSignal): ObservableInput<unknown> => {
      const task = reachable(this.runtime.app, 'task', name, { user, isTrusted: true });
      const run: TaskContext<unknown>['run'] = (command, input) =>
        this.callAs(user, command, input);
      const context: TaskContext<unknown> = { user, idempotencyKey, attempt, signal, run };
      const result = task.run(context, parseInput(task.input, timer.input));
      const isAsync =
        'then' in Object(result) ||
        'subscribe' in Object(result) ||
        Symbol.asyncIterator in Object(result);
      return isAsync ? (result as ObservableInput<unknown>) : EMPTY;
    };
    const late$ = throwError(() => new Error(`it took longer than its timeoutMs of ${timeoutMs}`));
    this.runningTasks += 1;
    return cancellable(work).pipe(
      ignoreElements(),
      timeout({ first: timeoutMs, with: () => late$, scheduler: this.node.scheduler }),
      finalize(() => (this.runningTasks -= 1)),
      endWith(remove),
      catchError((error: unknown) => of(this.failWith(error))),
      switchMap((step) => this.change(key, timer, step)),
      // The claim runs out, and the task runs again.
      catchError(() => EMPTY),
    );
  }

  /** A Refused ends a task at once. */
  private failWith(error: unknown): Step {
    return (draft, key, timer) => {
      const { name, input, user, attempts, queue } = timer;
      const { attempts: allowed, backoffMs, onFailed } = this.optionsOf(timer);
      const isLast = attempts >= allowed || error instanceof Refused;
      const pauseMs = Math.min(backoffMs * 2 ** (attempts - 1), Math.max(backoffMs, maxBackoffMs));
      timersOf(draft).set(key, {
        ...timer,
        ...(isLast
          ? { queue: 'failed', at: draft.now + keepFailedMs }
          : { at: draft.now + pauseMs }),
        error: errorMessage(error)
          .slice(0, 200)
          .replace(/\p{Surrogate}/gu, ''),
      });
      if (isLast && onFailed)
        setTimer(draft, {}, { name: onFailed, input, user, queue: 'command' });
      const which = isLast ? 'last attempt' : `attempt ${attempts} of ${allowed}`;
      return () => this.runtime.report(error, `${queue} ${name} (${which})`);
    };
  }

  private optionsOf({ name }: Timer): typeof defaults & TaskOptions {
    return { ...defaults, ...procedureOf(this.runtime.app, name)?.options };
  }
}

const remove: Step = (draft, key) => {
  timersOf(draft).delete(key);
  return null;
};
