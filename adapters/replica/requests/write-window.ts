/**
 * Passes a burst of admitted writes to the log in portions, in order. A renewal goes past the rest:
 * behind all that a node admits, it would come after the end of its lease.
 */
import type { SchedulerLike } from 'rxjs';
import type { Failure, Typed } from '../../rpc/protocol.js';
import { isCertain, overloadIn } from '../../rpc/protocol.js';

const maxWrites = 2048;
const maxBytes = 8 << 20;

interface Write {
  readonly bytes: number;
  /** Returns it to the queue of its client. */
  endAttempt(overload: Failure): void;
}

export class WriteWindow {
  /** `Admission` limits them. */
  private readonly held = new Map<Write, () => void>();
  private writes = 0;
  private bytes = 0;
  private isScheduled = false;
  /** Without a leader, each portion would wait for its own timeout. So all start then. */
  private hasFailed = false;

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Call `onAnswer` once after `start` was called. */
  add(write: Write, start: () => void): void {
    if (this.held.size === 0 && this.hasRoom) this.begin(write, start);
    else this.held.set(write, start);
  }

  onAnswer({ bytes }: Write, answer: Typed): void {
    this.writes -= 1;
    this.bytes -= bytes;
    if (this.held.size === 0) return;
    const overload = overloadIn(answer);
    if (overload !== null) {
      // They must not overtake the refused write.
      for (const write of this.held.keys()) write.endAttempt(overload);
      return this.held.clear();
    }
    this.hasFailed ||= !isCertain(answer);
    if (!this.isScheduled) this.scheduler.schedule(() => this.advance());
    this.isScheduled = true;
  }

  private get hasRoom(): boolean {
    return this.writes < maxWrites && this.bytes < maxBytes;
  }

  private advance(): void {
    for (const [write, start] of this.held) {
      if (!this.hasRoom && !this.hasFailed) break;
      this.held.delete(write);
      this.begin(write, start);
    }
    this.isScheduled = this.hasFailed = false;
  }

  private begin({ bytes }: Write, start: () => void): void {
    this.writes += 1;
    this.bytes += bytes;
    start();
  }
}
