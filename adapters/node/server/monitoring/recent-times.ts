/** How fast a node is now: its disk, its event loop, and the way to other nodes. */
import type { ClusterConfig, Message, NodeId, Term } from '../../../../lib/index.js';
import { isMember } from '../../../../lib/index.js';
import type { Batch } from '../../replica/operators/unloading.js';

const periodMs = 5000;

interface Period {
  readonly since: number;
  pausedMs: number;
  writes: number;
  writeMs: number;
}

/** Sums over the last 5 to 10 seconds: the current period and the one before. */
export class RecentTimes {
  private current: Period;
  private last: Period;

  constructor(private readonly now: () => number) {
    this.current = this.begin();
    this.last = this.begin();
  }

  /** The part of the time in which the event loop stood still, from 0 to 1. */
  get paused(): number {
    const { current, last } = this;
    const elapsedMs = Math.max(periodMs, this.now() - last.since);
    return Math.round(((current.pausedMs + last.pausedMs) / elapsedMs) * 100) / 100;
  }

  /** The mean time of a write to the disk, 0 if there was none. */
  get writeMs(): number {
    const { current, last } = this;
    return (current.writeMs + last.writeMs) / Math.max(1, current.writes + last.writes);
  }

  onWrite(elapsedMs: number): void {
    this.current.writes += 1;
    this.current.writeMs += elapsedMs;
  }

  /** Call it several times a second. `pauseMs`: how long the event loop stood still since then. */
  onTick(pauseMs: number): void {
    this.current.pausedMs += pauseMs;
    if (this.now() - this.current.since < periodMs) return;
    this.last = this.current;
    this.current = this.begin();
  }

  private begin(): Period {
    return { since: this.now(), pausedMs: 0, writes: 0, writeMs: 0 };
  }
}

interface Heartbeat {
  readonly term: Term;
  readonly round: number;
  readonly sentAt: number;
}

export interface RoundTripsOptions {
  readonly onRoundTrip: (id: NodeId, seconds: number) => void;
  /** The node is not a member any more. */
  readonly onRemoved: (id: NodeId) => void;
}

/** Measures the time until followers acknowledge a heartbeat: one at a time for each. */
export class RoundTrips {
  private readonly measured = new Set<NodeId>();
  private readonly unanswered = new Map<NodeId, Heartbeat>();

  constructor(
    private readonly now: () => number,
    private readonly options: RoundTripsOptions,
  ) {}

  onSend(to: readonly NodeId[], message: Message<Batch>): void {
    // Calls with entries are acknowledged when these are on the follower's disk.
    if (message.type !== 'appendEntriesCall' || message.entries.length > 0) return;
    const { term, round } = message;
    for (const id of to) {
      if (this.unanswered.get(id)?.term === term) continue;
      this.unanswered.set(id, { term, round, sentAt: this.now() });
    }
  }

  onReceived(message: Message<Batch>): void {
    if (message.type !== 'appendEntriesReply') return;
    const { from, term, round } = message;
    const heartbeat = this.unanswered.get(from);
    if (heartbeat?.term !== term || round < heartbeat.round) return;
    this.unanswered.delete(from);
    this.measured.add(from);
    this.options.onRoundTrip(from, (this.now() - heartbeat.sentAt) / 1000);
  }

  /** Removes the nodes that are not members any more. */
  onConfig(config: ClusterConfig): void {
    for (const id of [...this.measured, ...this.unanswered.keys()]) {
      if (isMember(config, id)) continue;
      if (this.measured.delete(id)) this.options.onRemoved(id);
      this.unanswered.delete(id);
    }
  }
}
