/**
 * Pauses the sockets of clients while too many bytes of large writes are pending. Further writes
 * wait in the buffers of TCP. Once read, a write needs several times its size in memory.
 */
import type { SchedulerLike, Subscription } from 'rxjs';
import { turnScheduler } from '../clock/turn-scheduler.js';

/** Smaller writes are not counted, and never pause a socket. */
export const minLargeWriteBytes = 4 << 10;

/** The limit for all clients together. */
const maxPendingBytes = 1.25 * 2 ** 20;

/** A client with at least this many pending bytes is busy. Only busy clients are paused. */
const busyClientBytes = 256 << 10;

/**
 * Above the limit, the socket with the smallest write is still read at these rates. Otherwise large
 * writes would starve it.
 */
const extraBytesPerMs = { perSocket: 2000, total: 4000 };

const maxPauseMs = 500;

/** Stop pausing if no write was applied for this long, so that clients get refusals in time. */
const stallTimeoutMs = 500;

interface Socket {
  pause(): void;
  resume(): void;
}

interface Pause {
  readonly client: string;
  readonly pausedAt: number;
  /** The size of the write that caused the pause, and of those that were read with it. */
  bytes: number;
}

export class Backpressure {
  private bytes = 0;
  private readonly bytesByClient = new Map<string, number>();
  /** When a write was last applied, or arrived while none was pending. */
  private lastProgressAt = 0;
  /** Oldest first. */
  private readonly paused = new Map<Socket, Pause>();
  /** The earliest time of the next read above the limit. */
  private nextExtraReadAt = 0;
  private timer: Subscription | null = null;

  constructor(private readonly scheduler: SchedulerLike = turnScheduler) {}

  /** Counts a large write until `release`. May pause its socket. */
  add(client: string, bytes: number, socket: Socket): void {
    const now = this.scheduler.now();
    if (this.bytes === 0) this.lastProgressAt = now;
    this.addBytes(client, bytes);
    const isStalled = now - this.lastProgressAt >= stallTimeoutMs;
    if (this.bytes < maxPendingBytes || !this.isBusy(client) || isStalled) return;
    const pause = this.paused.get(socket);
    if (pause !== undefined) {
      pause.bytes += bytes;
      return;
    }
    socket.pause();
    this.paused.set(socket, { client, pausedAt: now, bytes });
    this.resumeSoon();
  }

  release(client: string, bytes: number, isApplied: boolean): void {
    this.addBytes(client, -bytes);
    if (isApplied) this.lastProgressAt = this.scheduler.now();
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
    return (this.bytesByClient.get(client) ?? 0) >= busyClientBytes;
  }

  /** Polls instead of waiting for `release`: a resumed socket may have nothing to send. */
  private resumeSoon(): void {
    this.timer ??= this.scheduler.schedule(() => this.resume(), 1);
  }

  /**
   * Resumes the oldest sockets while there is room, and one socket of each client that is not busy.
   * Assumes that each socket sends the same amount as before its pause.
   */
  private resume(): void {
    const now = this.scheduler.now();
    const resumedClients = new Set<string>();
    let freeBytes = maxPendingBytes - this.bytes;
    let fewestBytes = Infinity;
    for (const { bytes } of this.paused.values()) fewestBytes = Math.min(fewestBytes, bytes);
    for (const [socket, { client, pausedAt, bytes }] of this.paused) {
      const needsFreeBytes = this.isBusy(client) || resumedClients.has(client);
      if (needsFreeBytes && freeBytes <= 0 && now < pausedAt + maxPauseMs) {
        const dueAt = Math.max(pausedAt + bytes / extraBytesPerMs.perSocket, this.nextExtraReadAt);
        if (bytes > fewestBytes || now < dueAt) continue;
        this.nextExtraReadAt = now + bytes / extraBytesPerMs.total;
      }
      freeBytes -= bytes;
      resumedClients.add(client);
      this.paused.delete(socket);
      socket.resume();
    }
    this.timer = null;
    if (this.paused.size > 0) this.resumeSoon();
  }
}
