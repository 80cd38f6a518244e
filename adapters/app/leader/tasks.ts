/**
 * Runs the tasks that are due, for one term of a leader. Each is read once into `TaskPlaces`. When
 * it has a place, a transaction claims it: that counts the attempt, and postpones the task until
 * after its timeout. So the next leader repeats an attempt that has no outcome.
 */
import type { Observable } from 'rxjs';
import {
  auditTime,
  catchError,
  concatWith,
  EMPTY,
  ignoreElements,
  merge,
  mergeMap,
  of,
  retry,
  Subject,
  switchMap,
  tap,
  timer as wait,
} from 'rxjs';
import type { NodeView } from '../../replica/index.js';
import { onEach } from '../../replica/index.js';
import { atDeadlines, toKey } from '../../store/index.js';
import { Reader } from '../data/reader.js';
import { AppError, codes } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { CutShort } from '../runtime.js';
import { plainValues } from '../users.js';
import type { Chain } from './chain.js';
import type { Timer } from './context.js';
import { timersOf } from './context.js';
import type { Draft } from './draft.js';
import { lostAttempts, SlowTasks } from './slow-tasks.js';
import type { CallAs } from './task-attempt.js';
import { attemptTask, TaskStarter } from './task-attempt.js';
import type { Lane } from './task-places.js';
import { singleLane, TaskPlaces } from './task-places.js';
import type { Cursor, Entry, Failure } from './timer-queue.js';
import {
  commit,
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
/** After a loop of such a task, the node serves this long before the next one. */
const restMs = 30_000;
const logRetryMs = 100;
/** Time for the followers to apply an announcement. */
const announceMs = 100;

interface Outcome {
  readonly claimed?: Timer;
  readonly isAnnounced?: boolean;
  readonly failure?: Failure;
}

export class Tasks {
  private readonly places = new TaskPlaces();
  private readonly slow: SlowTasks;
  private readonly starter: TaskStarter;
  private readonly wake$ = new Subject<void>();
  /** The ids of the tasks that have a place. */
  private readonly running = new Set<string>();
  /** The tasks up to here are in `places`, or run. */
  private cursor: Cursor = null;
  private next: number | null = null;

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView,
    private readonly chain: Chain,
    private readonly callAs: CallAs,
  ) {
    this.starter = new TaskStarter(runtime, node.scheduler);
    this.slow = new SlowTasks(() => node.tracker.current.term, node.scheduler, runtime.timed);
  }

  run(): Observable<never> {
    const { state } = this.runtime;
    const next = (): number =>
      state.store.loaded === null
        ? Infinity
        : (this.next ??= queueOf(new Reader(state), 'task', this.cursor).first()?.at ?? Infinity);
    return merge(
      onEach(timerChanges(state), ([key, timer]) => this.onChange(key, timer)),
      this.wake$.pipe(
        auditTime(0, this.node.scheduler),
        mergeMap(() => merge(...this.fillPlaces())),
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
    this.places.delete(key);
    if (timer?.queue !== 'task' || !isPassed(timer, this.cursor)) return;
    if (timer.at <= this.runtime.state.now()) this.enqueue(key, timer);
    // The clock was set back.
    else this.cursor = cursorBefore(timer);
  }

  private enqueue(key: string, timer: Timer): void {
    if (this.running.has(timer.id)) return;
    this.places.add(key, this.laneOf(timer));
    this.wake$.next();
  }

  private laneOf(timer: Timer): Lane {
    if (lostAttempts(timer) >= lostLimits.alone) return singleLane;
    const { name, user } = timer;
    try {
      const id = this.runtime.app.userId?.(user) ?? (user as { id?: unknown }).id ?? user;
      return { name, user: toKey(plainValues.encode(id)) };
    } catch {
      // The server itself, or the user of an earlier program.
      return { name, user: 'null' };
    }
  }

  private *fillPlaces(): Generator<Observable<unknown>> {
    const stored = (key: string): Timer | null =>
      timersOf(new Reader(this.runtime.state)).get(key) ?? null;
    for (let place = this.places.take(); place; place = this.places.take()) {
      const { key, release } = place;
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
        switchMap(({ claimed, isAnnounced }) =>
          claimed ? this.attempt([key, claimed], isAnnounced) : EMPTY,
        ),
        tap({ complete }),
      );
    }
  }

  private claim(draft: Draft, key: string, timer: Timer): Outcome {
    const { app } = this.runtime;
    const { attempts, timeoutMs, backoffMs } = optionsOf(app, timer);
    const lost = lostAttempts(timer);
    const afterPause = Number(mayBeUnrun(timer));
    const extra = timer.error === undefined ? lostLimits.extra : afterPause;
    if (lost >= (timer.attempts < attempts ? lostLimits.all : extra)) {
      const error = new AppError(codes.aborted, leaderWasLost);
      return { failure: recordFailure(app, draft, [key, timer], error) };
    }
    const isAnnounced = this.slow.announce(draft, timer);
    const at = draft.now + timeoutMs + Math.min(backoffMs, 1000);
    const claimed = { ...timer, attempts: timer.attempts + 1, at, claim: { until: at, lost } };
    timersOf(draft).set(key, claimed);
    return { claimed, isAnnounced };
  }

  private attempt(entry: Entry, isAnnounced = false): Observable<unknown> {
    const { runtime, callAs, node } = this;
    const [key, timer] = entry;
    const isAlone = (timer.claim?.lost ?? 0) >= lostLimits.alone;
    const attempt$ = attemptTask(runtime, { timer, isAlone }, callAs, node.scheduler).pipe(
      this.slow.watch(timer),
    );
    const remove$ = this.change(entry, (draft) => {
      timersOf(draft).delete(key);
      return {};
    });
    return (isAnnounced ? wait(announceMs, node.scheduler) : of(0)).pipe(
      switchMap(() => this.starter.start(timer.name, attempt$)),
      concatWith(remove$),
      catchError((error: unknown) => {
        const hasLooped = isAlone && error instanceof AppError && error.code === codes.aborted;
        return this.change(entry, (draft) => this.fail(draft, key, error)).pipe(
          concatWith(hasLooped ? wait(restMs, node.scheduler) : EMPTY),
        );
      }),
    );
  }

  private fail(draft: Draft, key: string, error: unknown): Outcome {
    // Read it again: the task may have changed its input in place.
    const timer = timersOf(draft).get(key) as Timer;
    if (!(error instanceof CutShort)) {
      return { failure: recordFailure(this.runtime.app, draft, [key, timer], error) };
    }
    const claim = { until: draft.now, lost: lostLimits.alone - 1 };
    timersOf(draft).set(key, { ...timer, attempts: timer.attempts - 1, at: draft.now, claim });
    return {};
  }

  private change(seen: Entry, step: (draft: Draft) => Outcome): Observable<Outcome> {
    const { scheduler } = this.node;
    const job = (draft: Draft): Outcome => {
      this.slow.withdraw(draft, seen[1]);
      return isCurrent(draft, seen) ? step(draft) : {};
    };
    return commit(this.chain, scheduler, job).pipe(
      // An overloaded log must not cost a task an attempt.
      retry({ delay: () => wait(logRetryMs, scheduler) }),
      tap(({ failure }) => failure && this.runtime.report(...failure)),
    );
  }
}
