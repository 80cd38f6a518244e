/**
 * Pauses the sockets of clients while too many bytes of large writes are pending. Further writes
 * wait in the buffers of TCP. In the node, each would take several times its size.
 */
import type { SchedulerLike, Subscription } from 'rxjs';
import { turnScheduler } from '../clock/turn-scheduler.js';

/** Smaller writes are not counted, and never pause a socket. */
export const minLargeWriteBytes = 4 << 10;

/** The limit for all clients together. */
const maxPendingBytes = 1.25 * 2 ** 20;

/** A client with fewer pending bytes is not paused, so a busy client can't delay it. */
const minClientBytes = 256 << 10;

/**
 * The longest pause. Pausing also stops when no write has been applied for this long, for example
 * without a leader: then clients must get their refusals in time.
 */
const maxPauseMs = 500;

interface Socket {
  pause(): void;
  resume(): void;
}

interface Pause {
  readonly client: string;
  readonly at: number;
  /** The size of the write that caused it. */
  readonly bytes: number;
}

export class Backpressure {
  private bytes = 0;
  private readonly bytesByClient = new Map<string, number>();
  /** When a write was last applied, or arrived while none was pending. */
  private progressAt = 0;
  /** Oldest first. */
  private readonly paused = new Map<Socket, Pause>();
  private timer: Subscription | null = null;

  constructor(private readonly scheduler: SchedulerLike = turnScheduler) {}

  /** Counts a large write until `release`. May pause its socket. */
  add(client: string, bytes: number, socket: Socket): void {
    const now = this.scheduler.now();
    if (this.bytes === 0) this.progressAt = now;
    this.addBytes(client, bytes);
    const isStalled = now - this.progressAt >= maxPauseMs;
    if (this.bytes < maxPendingBytes || !this.isBusy(client) || isStalled) return;
    if (this.paused.has(socket)) return;
    socket.pause();
    this.paused.set(socket, { client, at: now, bytes });
    this.resumeSoon();
  }

  release(client: string, bytes: number, isApplied: boolean): void {
    this.addBytes(client, -bytes);
    if (isApplied) this.progressAt = this.scheduler.now();
  }

  /** Cancels the timer. Call it when the sockets are closed. */
  end(): void {
    this.timer?.unsubscribe();
  }

  private addBytes(client: string, bytes: number): void {
    const clientBytes = (this.bytesByClient.get(client) ?? 0) + bytes;
    if (clientBytes === 0) this.bytesByClient.delete(client);
    else this.bytesByClient.set(client, clientBytes);
    this.bytes += bytes;
  }

  private isBusy(client: string): boolean {
    return (this.bytesByClient.get(client) ?? 0) >= minClientBytes;
  }

  /** Polls, because a resumed socket may send nothing, so no `release` would resume the next. */
  private resumeSoon(): void {
    this.timer ??= this.scheduler.schedule(() => this.resume(), 1);
  }

  /**
   * Resumes the oldest sockets while there is room, and one socket of each client that is not busy.
   * Assumes that each sends another write of the same size.
   */
  private resume(): void {
    const now = this.scheduler.now();
    const resumedClients = new Set<string>();
    let freeBytes = maxPendingBytes - this.bytes;
    for (const [socket, { client, at, bytes }] of this.paused) {
      const mustWait = this.isBusy(client) || resumedClients.has(client);
      if (mustWait && freeBytes <= 0 && now - at < maxPauseMs) continue;
      freeBytes -= bytes;
      resumedClients.add(client);
      this.paused.delete(socket);
      socket.resume();
    }
    this.timer = null;
    if (this.paused.size > 0) this.resumeSoon();
  }
}
