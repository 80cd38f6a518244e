/**
 * Holds back the result of a forwarded command until this node has applied it, too. The session
 * table shows when that is so. This needs no further message, and works with leaders of any
 * version.
 */
import type { SchedulerLike } from 'rxjs';
import { interval, Subscription } from 'rxjs';
import type { LogIndex } from '../../../../lib/index.js';
import type { Receiver } from '../../../clock/internal.js';
import { OutcomeUnknown } from '../../../errors.js';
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
  /** Those that were not seen in the state yet. */
  readonly requestIds: RequestId[];
  readonly receiver: Receiver<null>;
  readonly since: number;
  /** The command is at or before this index. */
  bound: LogIndex;
}

const checkMs = 250;

export class OwnWrites {
  /** In the order of their answers. They count as pending requests, which limits them. */
  private waiting: Write[] = [];
  private checks = Subscription.EMPTY;
  private isAsking = false;

  constructor(private readonly options: OwnWritesOptions) {
    options.tracker.applied$.subscribe({
      next: () => this.release(),
      complete: () => this.release(),
    });
  }

  /** Rejects with an OutcomeUnknown if this node stops, or stays behind for `timeoutMs`. */
  wait(requestIds: RequestId[], receiver: Receiver<null>): void {
    const { scheduler } = this.options;
    const write = { requestIds, receiver, since: scheduler.now(), bound: Infinity };
    // Behind another write, it waits for the next applied entry.
    if (this.waiting.push(write) === 1 || this.options.tracker.phase === 'ended') this.release();
    if (this.waiting.length === 0 || !this.checks.closed) return;
    this.checks = interval(checkMs, scheduler).subscribe(() => this.check());
  }

  private release(): void {
    const { tracker, replicated, scheduler, timeoutMs } = this.options;
    const { id, appliedIndex } = tracker.current;
    const hasEnded = tracker.phase === 'ended';
    const lateSince = (): number => scheduler.now() - Math.max(timeoutMs, 4 * checkMs);
    const ended: (readonly [Write, boolean])[] = [];
    for (const write of this.waiting) {
      const { requestIds: ids } = write;
      while (ids.length > 0 && replicated.hasApplied(ids.at(-1) as RequestId)) ids.pop();
      const isApplied = appliedIndex >= write.bound || ids.length === 0;
      if (!isApplied && !hasEnded && write.since > lateSince()) break;
      ended.push([write, isApplied]);
    }
    if (ended.length > 0) this.waiting = this.waiting.slice(ended.length);
    if (this.waiting.length === 0) this.checks.unsubscribe();
    for (const [write, isApplied] of ended) {
      if (isApplied) write.receiver.resolve(null);
      else {
        const cause = `${id} ${hasEnded ? 'has stopped' : 'is behind'} and has not applied it`;
        const text = `the command is committed, but ${cause}: do not repeat it`;
        write.receiver.reject(new OutcomeUnknown(text));
      }
    }
  }

  /** A full session table may have dropped a request id before this node looked for it. */
  private check(): void {
    this.release();
    const before = this.options.scheduler.now() - checkMs;
    const slow = this.waiting.filter(({ since, bound }) => since <= before && bound === Infinity);
    if (this.isAsking || slow.length === 0) return;
    this.isAsking = true;
    this.options.askIndex((index) => {
      this.isAsking = false;
      for (const write of slow) write.bound = index ?? Infinity;
      this.release();
    });
  }
}
