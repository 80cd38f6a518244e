/**
 * Holds back the result of a forwarded command until this node has applied it, too. The session
 * table shows when that is so. This needs no further message, and works with leaders of any
 * version.
 */
import type { SchedulerLike } from 'rxjs';
import { interval, Subscription } from 'rxjs';
import type { LogIndex } from '../../../lib/position.js';
import type { Receiver } from '../../clock/virtual-time.js';
import { OutcomeUnknown } from '../../errors.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { StatusTracker } from '../status.js';
import type { RequestId } from './command-log.js';

export interface OwnWritesOptions {
  readonly tracker: StatusTracker;
  readonly replicated: Pick<ReplicatedState, 'hasApplied'>;
  readonly scheduler: SchedulerLike;
  readonly timeoutMs: number;
  /** Asks for the applied index of the leader. Null: there is no answer. */
  readonly askIndex: (onIndex: (index: LogIndex | null) => void) => void;
}

interface Write {
  readonly requestId: RequestId;
  readonly receiver: Receiver<null>;
  readonly since: number;
  /** The command is at or before this index. */
  bound: LogIndex;
}

const checkMs = 250;

export class OwnWrites {
  /** In the order of their answers. They count as pending requests, which limits them. */
  private readonly waiting = new Set<Write>();
  private checks = Subscription.EMPTY;
  private isAsking = false;

  constructor(private readonly options: OwnWritesOptions) {
    options.tracker.applied$.subscribe({
      next: () => this.release(),
      complete: () => this.release(),
    });
  }

  /** Rejects with an OutcomeUnknown if this node stops, or stays behind for `timeoutMs`. */
  wait(requestId: RequestId, receiver: Receiver<null>): void {
    const { scheduler, replicated } = this.options;
    if (this.waiting.size === 0 && replicated.hasApplied(requestId)) return receiver.resolve(null);
    this.waiting.add({ requestId, receiver, since: scheduler.now(), bound: Infinity });
    this.release();
    if (this.waiting.size === 0 || !this.checks.closed) return;
    this.checks = interval(checkMs, scheduler).subscribe(() => this.check());
  }

  private release(): void {
    const { tracker, replicated, scheduler, timeoutMs } = this.options;
    const { id, appliedIndex } = tracker.current;
    for (const write of this.waiting) {
      const isApplied = appliedIndex >= write.bound || replicated.hasApplied(write.requestId);
      const hasEnded = tracker.phase === 'ended';
      const isLate = scheduler.now() - write.since >= Math.max(timeoutMs, 4 * checkMs);
      if (!isApplied && !hasEnded && !isLate) return;
      this.waiting.delete(write);
      if (isApplied) write.receiver.resolve(null);
      else {
        const cause = `${id} ${hasEnded ? 'has stopped' : 'is behind'} and has not applied it`;
        const text = `the command is committed, but ${cause}: do not repeat it`;
        write.receiver.reject(new OutcomeUnknown(text));
      }
    }
    this.checks.unsubscribe();
  }

  /** A full session table may have dropped a request id before this node looked for it. */
  private check(): void {
    this.release();
    const before = this.options.scheduler.now() - checkMs;
    const slow = [...this.waiting].filter(
      ({ since, bound }) => since <= before && bound === Infinity,
    );
    if (this.isAsking || slow.length === 0) return;
    this.isAsking = true;
    this.options.askIndex((index) => {
      this.isAsking = false;
      for (const write of slow) write.bound = index ?? Infinity;
      this.release();
    });
  }
}
