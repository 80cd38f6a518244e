/** One admitted client: it passes its frames on to its room, and ends at a limit. */
import type { Socket } from 'node:net';
import type { SchedulerLike, Subscription } from 'rxjs';
import type { WebSocket } from 'ws';
import { decodeText, encodeText, relaySender } from '../../network/internal.js';
import { closeCode, pulse } from '../../network/websocket/internal.js';
import type { RelayClient, RelayEvent, RelayRefusalReason } from './events.js';
import { adviceOf, causeOf, pausedEvent, refusedEvent } from './events.js';
import type { RelayLimits } from './options.js';
import { frameOverhead } from './options.js';
import type { Buffers } from './outbox.js';
import { Outbox } from './outbox.js';
import type { Pace, Sender } from './pace.js';

export interface Room {
  readonly connections: Set<Connection>;
  readonly pace: Pace;
}

/** What all connections of a relay share. */
export interface Shared {
  readonly limits: RelayLimits;
  readonly scheduler: SchedulerLike;
  readonly buffers: Buffers;
  readonly report: (event: RelayEvent) => void;
}

/** A ping of a channel has about 25 bytes. Longer frames are not decoded. */
const maxPingBytes = 80;

/** The answer to the ping of a channel, or null. It tells a lone page that the relay is there. */
function pongTo(data: Buffer): string | null {
  const text = data.length <= maxPingBytes ? decodeText(data) : null;
  if (text?.kind !== 'ping') return null;
  const pong = encodeText({ sender: relaySender, kind: 'pong', fields: [text.sender] });
  // A WebSocketSubject parses each frame as JSON.
  return data.toString().startsWith('"') ? JSON.stringify(pong) : pong;
}

export class Connection implements Sender {
  private readonly outbox: Outbox;
  private readonly pings: Subscription;
  private isEnded = false;
  private hasReportedPause = false;
  private wasPaused = false;

  constructor(
    private readonly socket: WebSocket,
    wire: Socket,
    private readonly client: RelayClient,
    private readonly room: Room,
    private readonly shared: Shared,
  ) {
    const { limits, scheduler, buffers } = shared;
    this.outbox = new Outbox(socket, buffers, (limit) => {
      socket.close(closeCode.tooSlow, causeOf(limit, limits));
      this.refuse(limit);
    });
    const pingMs = limits.pingMs;
    this.pings = pulse(socket, wire, { pingMs, scheduler }, () => this.isExcused()).subscribe({
      error: () => {
        socket.terminate();
        this.refuse('pingMs');
      },
    });
    const onControl = (): void => this.charge(frameOverhead);
    socket.on('message', (data, isBinary) => this.onFrame(data as Buffer, isBinary));
    socket.on('ping', onControl).on('pong', onControl);
    // `ws` has already begun to close the socket.
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      this.refuse(code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH' ? 'frameBytes' : 'protocol');
    });
    socket.on('close', () => this.end());
  }

  pause(): void {
    this.socket.pause();
    this.wasPaused = true;
    if (this.hasReportedPause) return;
    this.hasReportedPause = true;
    this.shared.report(pausedEvent(this.client, this.shared.limits));
  }

  resume(): void {
    this.socket.resume();
  }

  /** Sends the close frame. The caller destroys the socket without waiting for an answer. */
  stop(): void {
    this.end();
    this.socket.close(closeCode.goingAway, 'the relay is stopping');
  }

  private onFrame(data: Buffer, isBinary: boolean): void {
    if (this.isEnded) return;
    const { connections } = this.room;
    for (const to of connections) if (to !== this) to.outbox.send(data, isBinary);
    const pong = pongTo(data);
    if (pong !== null) this.outbox.send(Buffer.from(pong), isBinary);
    this.charge((data.length + frameOverhead) * connections.size);
  }

  private charge(bytes: number): void {
    if (!this.isEnded) this.room.pace.charge(this, bytes);
  }

  /** The relay does not read the pongs of a client that it has paused. */
  private isExcused(): boolean {
    const { wasPaused } = this;
    this.wasPaused = this.socket.isPaused;
    return wasPaused;
  }

  private refuse(reason: RelayRefusalReason): void {
    if (this.isEnded) return;
    this.end();
    const { limits, report } = this.shared;
    report(refusedEvent(this.client, reason, adviceOf(reason, limits)));
  }

  private end(): void {
    this.isEnded = true;
    this.pings.unsubscribe();
    this.outbox.close();
    this.room.pace.remove(this);
  }
}
