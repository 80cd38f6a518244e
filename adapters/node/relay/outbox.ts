/**
 * The frames that wait for slow clients. They wait here, and not in the socket, so that closing a
 * client frees them at once, and its close frame does not queue behind them.
 */
import type { RelayLimits } from './options.js';
import { frameOverhead } from './options.js';

/** The used part of a WebSocket of `ws`. */
export interface FrameSocket {
  send(data: Uint8Array, options: { readonly binary: boolean }, onWritten: () => void): void;
}

export type BufferLimit = 'bufferedBytes' | 'totalBufferedBytes';

/** What all outboxes of a relay hold. */
export class Buffers {
  bytes = 0;
  readonly waiting = new Set<Outbox>();

  constructor(readonly limits: Pick<RelayLimits, BufferLimit>) {}
}

/** How much a socket gets at once from the frames that wait. */
const batchBytes = 64 << 10;

export class Outbox {
  private frames: { readonly data: Uint8Array; readonly binary: boolean }[] = [];
  private bytes = 0;
  private writes = 0;
  private isClosed = false;

  /** `onFull` is called once, after the outbox has closed itself. */
  constructor(
    private readonly socket: FrameSocket,
    private readonly buffers: Buffers,
    private readonly onFull: (limit: BufferLimit) => void,
  ) {}

  send(data: Uint8Array, binary: boolean): void {
    if (this.isClosed) return;
    if (this.writes === 0) return this.write(data, binary);
    // A copy, because `data` is a view that would keep a whole chunk of the sender's socket.
    this.frames.push({ data: new Uint8Array(data), binary });
    this.count(data.length + frameOverhead);
    const { buffers } = this;
    if (this.bytes > buffers.limits.bufferedBytes) this.overflow('bufferedBytes');
    while (buffers.bytes > buffers.limits.totalBufferedBytes) {
      const largest = [...buffers.waiting].reduce((a, b) => (b.bytes > a.bytes ? b : a));
      largest.overflow('totalBufferedBytes');
    }
  }

  /** Drops the frames that wait, and all later ones. */
  close(): void {
    this.isClosed = true;
    this.frames = [];
    this.count(-this.bytes);
  }

  private overflow(limit: BufferLimit): void {
    this.close();
    this.onFull(limit);
  }

  private write(data: Uint8Array, binary: boolean): void {
    this.writes += 1;
    this.socket.send(data, { binary }, this.onWritten);
  }

  private readonly onWritten = (): void => {
    this.writes -= 1;
    if (this.writes > 0 || this.frames.length === 0) return;
    let bytes = 0;
    for (const { data, binary } of this.frames) {
      if (bytes >= batchBytes) break;
      bytes += data.length + frameOverhead;
      this.write(data, binary);
    }
    this.frames.splice(0, this.writes);
    this.count(-bytes);
  };

  private count(bytes: number): void {
    this.bytes += bytes;
    this.buffers.bytes += bytes;
    if (this.bytes > 0) this.buffers.waiting.add(this);
    else this.buffers.waiting.delete(this);
  }
}
