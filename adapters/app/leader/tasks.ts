/**
 * Runs the tasks that are due, for one term of a leader. Each is read once into `TaskSlots`. When
 * it has a slot, a transaction claims it: that counts the attempt, and postpones the task until
 * after its timeout. So the next leader repeats an attempt that has no outcome.
 */
import type { Observable } from 'rxjs';
import {
  auditTime,
  catchError,
  concatWith,
  EMPTY,
  endWith,
  ignoreElements,
  merge,
  mergeMap,
  Subject,
  switchMap,
  take,
  tap,
} from 'rxjs';
import type { NodeView } from '../../replica/index.js';
import { onEach } from '../../replica/index.js';
import { atDeadlines, toKey } from '../../store/index.js';
import { Reader } from '../data/reader.js';
import { AppError, codes } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { taskTimes } from '../time-limits.js';
import { plainValues } from '../users.js';
import { untilLogged } from './leader.js';
import type { TransactionPipeline } from './pipeline.js';
import type { Timer } from './context.js';
import { timersOf } from './context.js';
import type { Draft } from './draft.js';
import { isExcused, lostAttempts, SlowTasks } from './slow-tasks.js';
import type { CallAs } from './task-attempt.js';
import { attemptTask, TaskStarter } from './task-attempt.js';
import type { Lane } from './task-slots.js';
import { singleLane, TaskSlots } from './task-slots.js';
import type { Cursor, Entry, Failure } from './timer-queue.js';
import {
  cursorBefore,
  isCurrent,
  isPassed,
  leaderWasLost,
  mayBeUnrun,
  optionsOf,
  pageOf,
  queueOf,
  recordFailure,
  timerChanges,
} from './timer-queue.js';

/**
 * Lost attempts in a row. From `alone` on, such tasks run one at a time, so that one that kills its
 * process does not fail the others. `extra` applies when the option `attempts` is used up.
 */
const lostLimits = { alone: 2, extra: 3, all: 5 };

interface Outcome {
  readonly claimed?: Timer;
  readonly mayBlock?: boolean;
  readonly failure?: Failure;
}

export class Tasks {
  private readonly slots = new TaskSlots();
  private readonly slow: SlowTasks;
  private readonly starter: TaskStarter;
  private readonly wake$ = new Subject<void>();
  /** The ids of the tasks that have a slot. */
  private readonly running = new Set<string>();
  /** The tasks up to here are in `slots`, or run. */
  private cursor: Cursor = null;
  private next: number | null = null;

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView,
    private readonly pipeline: TransactionPipeline,
    private readonly callAs: CallAs,
  ) {
    this.starter = new TaskStarter(runtime, node.scheduler);
    this.slow = new SlowTasks(node.scheduler, runtime.timed);
  }

  run(): Observable<never> {
    const { state } = this.runtime;
    const next = (): number =>
      (this.next ??= queueOf(new Reader(state), 'task', this.cursor).first()?.at ?? Infinity);
    return merge(
      onEach(timerChanges(state), ([key, timer]) => this.onChange(key, timer)),
      this.wake$.pipe(
        auditTime(0, this.node.scheduler),
        mergeMap(() => merge(...this.fillSlots())),
      ),
      atDeadlines(this.node, { next, now: state.now, onDue: () => this.readDue() }),
    ).pipe(ignoreElements());
  }

  private readDue(): Observable<never> {
    const reader = new Reader(this.runtime.state);
    const due = queueOf(reader, 'task', this.cursor).range({ lte: reader.state.now() });
    for (const entry of pageOf(reader, due)) this.enqueue(...(this.cursor = entry));
    this.next = null;
    return EMPTY;
  }

  private onChange(key: string, timer: Timer | null): void {
    this.next = null;
    this.slots.delete(key);
    if (timer?.queue !== 'task' || !isPassed(timer, this.cursor)) return;
    if (timer.at <= this.runtime.state.now()) this.enqueue(key, timer);
    // The clock was set back.
    else this.cursor = cursorBefore(timer);
  }

  private enqueue(key: string, timer: Timer): void {
    if (this.running.has(timer.id)) return;
    this.slots.add(key, this.laneOf(timer));
    this.wake$.next();
  }

  private laneOf(timer: Timer): Lane {
    if (lostAttempts(new Reader(this.runtime.state), timer) >= lostLimits.alone) return singleLane;
    const { name, user } = timer;
    try {
      const id = this.runtime.app.userId?.(user) ?? (user as { id?: unknown }).id ?? user;
      return { name, user: toKey(plainValues.encode(id)) };
    } catch {
      // The server itself, or the user of an earlier program.
      return { name, user: 'null' };
    }
  }

  private *fillSlots(): Generator<Observable<unknown>> {
    const stored = (key: string): Timer | null =>
      timersOf(new Reader(this.runtime.state)).get(key) ?? null;
    for (let slot = this.slots.take(); slot; slot = this.slots.take()) {
      const { key, release } = slot;
      const timer = stored(key) as Timer;
      const complete = (): void => {
        release();
        this.running.delete(timer.id);
        const left = stored(key);
        if (left?.id === timer.id) this.onChange(key, left);
        this.wake$.next();
      };
      this.running.add(timer.id);
      yield this.change([key, timer], (draft) => this.claim(draft, key, timer)).pipe(
        switchMap(({ claimed, mayBlock }) =>
          claimed ? this.attempt([key, claimed], mayBlock) : EMPTY,
        ),
        tap({ complete }),
      );
    }
  }

  private claim(draft: Draft, key: string, due: Timer): Outcome {
    const { app } = this.runtime;
    const timer = isExcused(draft, due) ? { ...due, excused: (due.excused ?? 0) + 1 } : due;
    const { attempts, timeoutMs, backoffMs } = optionsOf(app, timer);
    const lost = lostAttempts(draft, timer);
    const afterPause = Number(mayBeUnrun(timer));
    const extra = timer.error === undefined ? lostLimits.extra : afterPause;
    if (lost >= (timer.attempts < attempts ? lostLimits.all : extra)) {
      const error = new AppError(codes.aborted, leaderWasLost);
      return { failure: recordFailure(app, draft, [key, timer], error) };
    }
    const mayBlock = this.slow.mayBlock(draft, timer);
    const at = draft.now + timeoutMs + Math.min(backoffMs, taskTimes.claimMarginMs);
    const claim = { until: at, lost, term: this.node.tracker.current.term };
    const claimed = { ...timer, attempts: timer.attempts + 1, at, claim };
    this.pipeline.hasCountedWork = true;
    timersOf(draft).set(key, claimed);
    return { claimed, mayBlock };
  }

  private attempt(entry: Entry, mayBlock = false): Observable<unknown> {
    const { runtime, callAs, node } = this;
    const [key, timer] = entry;
    const attempt$ = attemptTask(runtime, timer, callAs, node.scheduler).pipe(
      this.slow.watch(timer),
    );
    const remove$ = this.change(entry, (draft) => {
      timersOf(draft).delete(key);
      return {};
    });
    const started$ = this.starter.start(timer.name, attempt$);
    return (mayBlock ? this.announced(started$) : started$).pipe(
      concatWith(remove$),
      catchError((error: unknown) => this.change(entry, (draft) => this.fail(draft, key, error))),
    );
  }

  /** A task can compute after any `await`, so its announcement lasts for the whole attempt. */
  private announced(attempt$: Observable<never>): Observable<unknown> {
    return this.pipeline.announcements.announce$('long').pipe(
      untilLogged(this.node.scheduler),
      switchMap(() => attempt$.pipe(endWith(null))),
      take(1),
    );
  }

  private fail(draft: Draft, key: string, error: unknown): Outcome {
    // Read it again: the task may have changed its input in place.
    const timer = timersOf(draft).get(key) as Timer;
    return { failure: recordFailure(this.runtime.app, draft, [key, timer], error) };
  }

  private change(seen: Entry, step: (draft: Draft) => Outcome): Observable<Outcome> {
    const { scheduler } = this.node;
    const job = (draft: Draft): Outcome => (isCurrent(draft, seen) ? step(draft) : {});
    return this.pipeline.commit$(job).pipe(
      // An overloaded log must not cost a task an attempt.
      untilLogged(scheduler),
      tap(({ failure }) => failure && this.runtime.report(...failure)),
    );
  }
}
