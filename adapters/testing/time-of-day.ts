/** The time of day of an app in a test. It can jump from one timer to the next. */
import type { Observable, SchedulerLike } from 'rxjs';
import { defer, first, map, of, repeat, switchMap, timer } from 'rxjs';
import type { Calls } from '../app/client/api.js';
import type { AppState } from '../app/data/app-state.js';
import { Reader } from '../app/data/reader.js';
import { cancelCall } from '../app/frames.js';
import { queueOf } from '../app/leader/timer-queue.js';
import { nextDue } from '../app/leader/timers.js';
import { observablePromise } from '../clock/virtual-time.js';

/** A node on the side of the majority. */
interface Witness {
  readonly calls: Calls;
  readonly state: AppState;
}

const queues = ['command', 'task', 'cron', 'failed'] as const;
const pollMs = 1;

export class TimeOfDay {
  private skippedMs = 0;

  constructor(
    private readonly clock: () => number,
    private readonly scheduler: SchedulerLike,
  ) {}

  readonly now = (): number => this.clock() + this.skippedMs;

  advance(ms: number, witness: () => Witness): Promise<void> {
    if (!Number.isFinite(ms) || ms < 0) throw new TypeError('advance needs milliseconds from 0');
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

  /** Emits whether all is done that was due until the end. */
  private jump(state: AppState, end: number): Observable<boolean> {
    const now = this.now();
    const due = Math.min(...queues.map((queue) => nextDue(state, queue)));
    const isBusy =
      due <= now ||
      state.store.loaded === null ||
      queueOf(new Reader(state), 'task')
        .values()
        .some(({ claim, at }) => claim?.until === at);
    if (isBusy) return timer(pollMs, this.scheduler).pipe(map(() => false));
    this.skippedMs += Math.max(Math.min(due, end) - now, 0);
    return of(due > end);
  }
}
