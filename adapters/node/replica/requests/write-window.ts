/**
 * Passes a burst of admitted writes to the log in portions, in order. A renewal goes past the rest:
 * behind all that a node admits, it would come after the end of its lease.
 */
import type { SchedulerLike } from 'rxjs';
import type { Failure, Typed } from '../../rpc/protocol.js';
import { isCertain, overloadIn } from '../../rpc/protocol.js';
import type { Room } from '../../rpc/request-queue.js';

const maxWrites = 2048;
const maxBytes = 8 << 20;

type Size = Omit<Room, 'kind'>;

interface Write extends Size {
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
    if (!this.isOpen) return void this.held.set(write, start);
    this.begin(write);
    start();
  }

  get isOpen(): boolean {
    return this.held.size === 0 && this.hasRoom;
  }

  /** Counts writes that start now, until `onAnswer`. */
  begin({ bytes, count = 1 }: Size): void {
    this.writes += count;
    this.bytes += bytes;
  }

  onAnswer({ bytes, count = 1 }: Size, answer: Typed): void {
    this.writes -= count;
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
      this.begin(write);
      start();
    }
    this.isScheduled = this.hasFailed = false;
  }
}
