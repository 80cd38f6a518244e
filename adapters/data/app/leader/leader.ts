/**
 * The leader runs the app's code, and logs its writes. Start reading here, and then `pipeline.ts`.
 * In this timeline, Ann and Bob hold seats, and a commit takes 4 ms:
 *
 *     0 ms  Ann's `hold A1` arrives (commands/), and becomes a job (pipeline.ts). It runs on a
 *           draft (draft.ts), which gets the seat, a timer and the outcome of the call.
 *           The draft is logged as transaction 1.
 *     1 ms  Bob's `hold A1` does not wait for that commit. It sees Ann's pending write, and is
 *           refused. Transaction 2 has this outcome, and applies only right after 1 (branch.ts).
 *     4 ms  Transaction 1 is applied, and Ann gets her result.
 *     5 ms  Transaction 2 is applied, and Bob gets his refusal. Had 1 been lost, 2 would have
 *           changed nothing, and his command would have run again.
 *    10 ms  Ann's `report` blocks the leader for 2 s, so the followers elect another one.
 *   500 ms  Her node sends the command again, marked as repeated. The new leader asks for patience,
 *           notes the attempt (supervision/), and runs it without an election.
 *
 * `background/` (timers, tasks and crons), `migrations/` and clean-ups are duties that add jobs to
 * the same pipeline. They run while the node leads and its data is loaded (../machine.ts).
 * `triggers/` runs within the writes of each job.
 */
import type { MonoTypeOperatorFunction, Observable, SchedulerLike } from 'rxjs';
import { defer, filter, merge, retry, takeUntil, timer } from 'rxjs';
import type { Receiver } from '../../../clock/internal.js';
import { promiseOf } from '../../../clock/internal.js';
import type { NodeView } from '../../../node/replica/internal.js';
import { nodeTimes } from '../wire/time-limits.js';
import type { Draft } from './draft.js';

/** What the jobs need of their node. */
export interface Leader {
  readonly scheduler: SchedulerLike;
  /** Emits when a majority has answered a heartbeat, which has the commit index. */
  readonly confirmed$: Observable<unknown>;
  /** Null: this node does not lead. */
  term(): number | null;
  /** Calls the work earlier if the node no longer leads. */
  wait(ms: number, work: () => void): void;
  log(transaction: Uint8Array, receiver: Receiver<Uint8Array>): void;
}

/** Emits the result of the job when its writes are applied. */
export type Commit = <T>(job: (draft: Draft) => T) => Observable<T>;

export function leaderOf({ id, tracker, scheduler, log: { requests } }: NodeView): Leader {
  const lost$ = merge(
    tracker.leader$.pipe(filter((leader) => leader !== id)),
    tracker.phase$.pipe(filter((phase) => phase === 'ended')),
  );
  return {
    scheduler,
    confirmed$: defer(() => promiseOf((receiver) => requests.read(receiver), scheduler)),
    term: () =>
      tracker.leader$.value === id && tracker.phase !== 'ended' ? tracker.current.term : null,
    wait: (ms, work) =>
      void timer(ms, scheduler).pipe(takeUntil(lost$)).subscribe({ complete: work }),
    log: (command, receiver) => requests.dispatch({ requestId: null, command }, receiver),
  };
}

/** Repeats a write of a duty until the log takes it, or the duty ends. */
export function untilLogged<T>(scheduler: SchedulerLike): MonoTypeOperatorFunction<T> {
  return retry({ delay: () => timer(nodeTimes.retryMs, scheduler) });
}
