/** The time of day of an app in a test. It can jump from one timer to the next. */
import type { Observable, SchedulerAction, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  auditTime,
  defer,
  first,
  map,
  of,
  repeat,
  startWith,
  Subscription,
  switchMap,
  timeout,
} from 'rxjs';
import type { AppState, Calls } from '../../data/app/internal.js';
import { cancelCall, nextDue, queueOf, Reader } from '../../data/app/internal.js';
import { observablePromise, runningTestScheduler, wallClockOf } from '../../clock/internal.js';
import { turnScheduler } from '../../clock/index.js';

/** A node on the side of the majority. */
interface Witness {
  readonly calls: Calls;
  readonly state: AppState;
}

const queues = ['command', 'task', 'cron', 'failed'] as const;
/** The node may have stopped, or be cut off. */
const recheckMs = 100;

export class TimeOfDay {
  private skippedMs = 0;
  private hasAdvanced = false;
  /** The work without a delay that waits on `asyncScheduler`. Later work must not overtake it. */
  private waiting = 0;
  private readonly clock: () => number;
  /** For the nodes. */
  readonly scheduler: SchedulerLike;

  constructor(options: { readonly now?: () => number; readonly scheduler?: SchedulerLike }) {
    const own: SchedulerLike = {
      now: () => asyncScheduler.now(),
      schedule: this.schedule.bind(this),
    };
    this.scheduler = options.scheduler ?? (runningTestScheduler() ? asyncScheduler : own);
    this.clock = options.now ?? wallClockOf(this.scheduler);
  }

  readonly now = (): number => this.clock() + this.skippedMs;

  advance(ms: number, witness: () => Witness): Promise<void> {
    if (!Number.isFinite(ms) || ms < 0) throw new TypeError('advance needs milliseconds from 0');
    this.hasAdvanced = true;
    const end = this.now() + ms;
    const step$ = defer(() => {
      const { calls, state } = witness();
      // This command does nothing. After each commit, the leader reads its clock.
      return defer(() => calls.command(cancelCall, undefined)).pipe(
        switchMap(() => this.jump(state, end)),
      );
    });
    const done$ = step$.pipe(
      repeat(),
      first(Boolean),
      map(() => undefined),
    );
    return observablePromise(done$, this.scheduler);
  }

  /** In real time, each turn of `asyncScheduler` takes a millisecond, and a firing needs dozens. */
  private schedule<T>(
    work: (this: SchedulerAction<T>, state?: T) => void,
    delay = 0,
    state?: T,
  ): Subscription {
    if (delay > 0) return asyncScheduler.schedule(work, delay, state);
    if (this.hasAdvanced && this.waiting === 0) return turnScheduler.schedule(work, 0, state);
    const wait = new Subscription(() => (this.waiting -= 1));
    this.waiting += 1;
    const action = asyncScheduler.schedule(
      function (each) {
        wait.unsubscribe();
        work.call(this, each);
      },
      0,
      state,
    );
    action.add(wait);
    return action;
  }

  /** Waits for the work that is due, and goes to the next. Emits whether that is after the end. */
  private jump(state: AppState, end: number): Observable<boolean> {
    const { scheduler, now } = this;
    return state.store.commit$.pipe(
      startWith(null),
      auditTime(0, scheduler),
      map(
        () =>
          state.tryRead(() => Math.min(...queues.map((queue) => nextDue(state, queue)))) ??
          -Infinity,
      ),
      first((due) => due > now() && !hasRunningTask(state)),
      map((due) => {
        this.skippedMs += Math.max(Math.min(due, end) - now(), 0);
        return due > end;
      }),
      timeout({ first: recheckMs, with: () => of(false), scheduler }),
    );
  }
}

function hasRunningTask(state: AppState): boolean {
  const tasks = queueOf(new Reader(state), 'task').values();
  return tasks.some(({ claim, at }) => claim?.until === at);
}
