/**
 * Runs the tasks that are due, for one term of a leader. Each is read once into `TaskSlots`. When
 * it has a slot, a transaction claims it: that counts the attempt, and postpones the task until
 * after its timeout. So the next leader repeats an attempt that has no outcome.
 *
 * A slot belongs to a name and key, and the claim takes the task that has them by then. So tasks
 * that replace each other take turns, however often that happens.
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
  of,
  Subject,
  switchMap,
  take,
  tap,
} from 'rxjs';
import type { NodeView } from '../../../../node/replica/internal.js';
import { onEach } from '../../../../node/replica/internal.js';
import { atDeadlines, toKey } from '../../../store/internal.js';
import { Reader } from '../../data/reader.js';
import { AppError, codes } from '../../wire/errors.js';
import type { Failure } from '../../run/error-context.js';
import type { Runtime } from '../../run/runtime.js';
import { taskTimes } from '../../wire/time-limits.js';
import { plainValues } from '../../model/users.js';
import { untilLogged } from '../leader.js';
import type { TransactionPipeline } from '../pipeline.js';
import type { Timer } from '../commands/context.js';
import { timersOf } from '../commands/context.js';
import type { Draft } from '../draft.js';
import { isHeldIn } from './hold.js';
import { isExcused, lostAttempts, SlowTasks } from '../supervision/slow-tasks.js';
import type { CallAs } from './task-attempt.js';
import { attemptTask, TaskStarter } from './task-attempt.js';
import type { Lane } from './task-slots.js';
import { singleLane, TaskSlots } from './task-slots.js';
import { beginTurn, endTurn, nextTurn, sweepTurns } from './task-turns.js';
import type { Cursor, Entry } from './timer-queue.js';
import {
  cursorBefore,
  failedWorkOf,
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
  private readonly rewound$ = new Subject<void>();
  /** The keys of the tasks that have a slot. */
  private readonly running = new Set<string>();
  /** The tasks up to here are in `slots`, or run. */
  private cursor: Cursor = null;
  private next: number | null = null;
  private hasSwept = false;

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
      atDeadlines(this.node, {
        next,
        now: state.now,
        changed$: this.rewound$.pipe(auditTime(0, this.node.scheduler)),
        onDue: () => this.readDue(),
      }),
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
    if (timer?.queue !== 'task') return this.slots.delete(key);
    const isDue = timer.at <= this.runtime.state.now();
    // A due task keeps the place of the one that it replaces.
    if (!isDue) this.slots.delete(key);
    if (!isPassed(timer, this.cursor)) return;
    if (isDue) return this.enqueue(key, timer);
    // The clock was set back.
    this.cursor = cursorBefore(timer);
    this.rewound$.next();
  }

  private enqueue(key: string, timer: Timer): void {
    if (this.running.has(key)) return;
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
    for (let slot = this.slots.take(); slot; slot = this.slots.take()) {
      const { key, release } = slot;
      const complete = (): void => {
        release();
        this.running.delete(key);
        const left = timersOf(new Reader(this.runtime.state)).get(key);
        if (left !== undefined) this.onChange(key, left);
        this.wake$.next();
      };
      this.running.add(key);
      yield this.ready(key).pipe(
        switchMap(() => this.commit((draft) => this.claimInTurn(draft, key))),
        switchMap(({ claimed, mayBlock }) =>
          claimed ? this.attempt([key, claimed], mayBlock) : EMPTY,
        ),
        tap({ complete }),
      );
    }
  }

  /** A migration may have ended the leader of the task's last attempt. */
  private ready(key: string): Observable<unknown> {
    const { firstBatches } = this.pipeline;
    if (!firstBatches.isAwaited) return of(null);
    const reader = new Reader(this.runtime.state);
    const timer = timersOf(reader).get(key);
    return timer && lostAttempts(reader, timer) > 0 ? firstBatches.tried$ : of(null);
  }

  private claimInTurn(draft: Draft, key: string): Outcome {
    if (isHeldIn(draft)) return {};
    if (!this.hasSwept) sweepTurns(draft);
    this.hasSwept = true;
    const timer = timersOf(draft).get(key);
    if (timer?.queue !== 'task' || timer.at > draft.now) return {};
    const at = nextTurn(draft, key);
    if (at <= draft.now) return this.claim(draft, key, timer);
    timersOf(draft).set(key, { ...timer, at });
    return {};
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
    beginTurn(draft, [key, claimed]);
    return { claimed, mayBlock };
  }

  private attempt(entry: Entry, mayBlock = false): Observable<unknown> {
    const { runtime, callAs, node } = this;
    const [key, timer] = entry;
    const attempt$ = attemptTask(runtime, timer, callAs, node.scheduler).pipe(
      this.slow.watch(timer),
    );
    const remove$ = this.commit((draft) => {
      endTurn(draft, entry);
      if (isCurrent(draft, entry)) timersOf(draft).delete(key);
      return {};
    });
    const started$ = this.starter.start(timer.name, attempt$);
    return (mayBlock ? this.announced(started$) : started$).pipe(
      concatWith(remove$),
      catchError((error: unknown) => this.commit((draft) => this.fail(draft, entry, error))),
    );
  }

  /**
   * A task can compute after any `await`, so its announcement lasts for the whole attempt. A task
   * that blocks for longer than `maxRunMs` plus 2 seconds still causes an election in each attempt.
   */
  private announced(attempt$: Observable<never>): Observable<unknown> {
    return this.pipeline.announcements.announce$('long').pipe(
      untilLogged(this.node.scheduler),
      switchMap(() => attempt$.pipe(endWith(null))),
      take(1),
    );
  }

  private fail(draft: Draft, entry: Entry, error: unknown): Outcome {
    const [key, { name }] = entry;
    endTurn(draft, entry);
    if (!isCurrent(draft, entry))
      return { failure: [error, `task ${name} (replaced or cancelled)`, failedWorkOf(entry)] };
    // Read it again: the task may have changed its input in place.
    const timer = timersOf(draft).get(key) as Timer;
    return { failure: recordFailure(this.runtime.app, draft, [key, timer], error) };
  }

  private commit(job: (draft: Draft) => Outcome): Observable<Outcome> {
    const { scheduler } = this.node;
    return this.pipeline.commit$(job).pipe(
      // An overloaded log must not cost a task an attempt.
      untilLogged(scheduler),
      tap(({ failure }) => failure && this.runtime.report(...failure)),
    );
  }
}
