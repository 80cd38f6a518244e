/**
 * Stops reading from clients while a node has enough long writes to work on. The others wait in the
 * buffers of TCP. In the node, each would take several times its size, and be done no sooner.
 */
import type { SchedulerLike } from 'rxjs';
import { turnScheduler } from '../clock/turn-scheduler.js';

/** Shorter writes are not counted, and never pause a connection. */
export const longWriteBytes = 4 << 10;

/** Connections pause while the pending long writes of all clients have this many bytes. */
export const windowBytes = 1.25 * 2 ** 20;

/** A client with fewer pending bytes is not paused, so that it does not wait for a heavy one. */
export const exemptBytes = 256 << 10;

/**
 * The longest pause. If no long write has ended for this long, there are no more pauses: without a
 * leader, clients must get their refusals in time.
 */
export const maxPauseMs = 500;

interface Socket {
  pause(): void;
  resume(): void;
}

export class Backpressure {
  private bytes = 0;
  private readonly bytesByClient = new Map<string, number>();
  private progressAt = 0;
  /** Oldest first, with the size of the last write. */
  private readonly paused = new Map<Socket, { readonly at: number; readonly bytes: number }>();

  constructor(private readonly scheduler: SchedulerLike = turnScheduler) {}

  /** Counts a long write until `release`. May pause its socket. */
  add(client: string, bytes: number, socket: Socket): void {
    const now = this.scheduler.now();
    if (this.bytes === 0) this.progressAt = now;
    const own = this.count(client, bytes);
    const isStalled = now - this.progressAt >= maxPauseMs;
    if (this.bytes < windowBytes || own < exemptBytes || isStalled) return;
    if (this.paused.has(socket)) return;
    socket.pause();
    this.paused.set(socket, { at: now, bytes });
    if (this.paused.size === 1) this.resumeSoon();
  }

  release(client: string, bytes: number): void {
    this.count(client, -bytes);
    this.progressAt = this.scheduler.now();
  }

  private count(client: string, bytes: number): number {
    const own = (this.bytesByClient.get(client) ?? 0) + bytes;
    if (own === 0) this.bytesByClient.delete(client);
    else this.bytesByClient.set(client, own);
    this.bytes += bytes;
    return own;
  }

  /** Uses a timer, because a resumed socket may send nothing, and then no `release` follows. */
  private resumeSoon(): void {
    this.scheduler.schedule(() => this.resume(), 1);
  }

  /** Resumes as many sockets as fit into the window, if each sends as much as before. */
  private resume(): void {
    const now = this.scheduler.now();
    let room = windowBytes - this.bytes;
    for (const [socket, { at, bytes }] of this.paused) {
      if (room <= 0 && now - at < maxPauseMs) return this.resumeSoon();
      room -= bytes;
      this.paused.delete(socket);
      socket.resume();
    }
  }
}
