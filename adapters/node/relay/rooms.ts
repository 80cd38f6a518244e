/** Admits the WebSockets of a relay, and keeps them in their rooms. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Observable } from 'rxjs';
import { catchError, defer, map, of, Subscription, timeout } from 'rxjs';
import type { ServerOptions } from 'ws';
import { WebSocket, WebSocketServer } from 'ws';
import { addressOf, pathOf, reject } from '../../network/websocket/internal.js';
import type { Room, Shared } from './connection.js';
import { Connection } from './connection.js';
import type { RelayClient, RelayRefusalReason } from './events.js';
import { adviceOf, causeOf, quoted, refusedEvent } from './events.js';
import type { RelayLimits, RelayOptions } from './options.js';
import { Pace } from './pace.js';

export interface Rules {
  readonly isAllowedOrigin: (request: IncomingMessage) => boolean;
  readonly admit: NonNullable<RelayOptions['admit']>;
}

interface Refusal {
  readonly reason: RelayRefusalReason;
  /** For the event, instead of the general words. */
  readonly advice?: string;
  readonly error?: unknown;
}

/** All other refusals of a handshake have the status 503. */
const statuses: { readonly [R in RelayRefusalReason]?: string } = {
  protocol: '400 Bad Request',
  admit: '401 Unauthorized',
  origin: '403 Forbidden',
  connectionsPerAddress: '429 Too Many Requests',
  admitFailed: '500 Internal Server Error',
};

export class Rooms {
  private readonly rooms = new Map<string, Room>();
  /** All connections, from their request until they have closed and `admit` has ended. */
  private readonly streams = new Set<Duplex>();
  private readonly perAddress = new Map<string, number>();
  private readonly admissions = new Subscription();
  private readonly sockets: WebSocketServer;

  constructor(
    private readonly rules: Rules,
    private readonly shared: Shared,
  ) {
    this.sockets = socketServer(shared.limits).on('wsClientError', (_, stream, request) => {
      this.refuse(stream, clientOf(request), { reason: 'protocol' });
    });
  }

  onUpgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void {
    const client = clientOf(request);
    const address = addressOf(request.socket);
    const refusal = this.refusalOf(request, address);
    if (refusal !== null) return this.refuse(stream, client, refusal);
    stream.on('error', () => undefined);
    this.streams.add(stream);
    this.count(address, 1);
    const release = (): void => {
      this.streams.delete(stream);
      this.count(address, -1);
    };
    const admission = this.admission(request, client).subscribe((room) => {
      if (stream.destroyed) release();
      else stream.once('close', release);
      if (typeof room === 'string') this.enter(request, stream, head, { ...client, room });
      else this.refuse(stream, client, room);
    });
    this.admissions.add(admission);
  }

  stop(): void {
    this.admissions.unsubscribe();
    for (const { connections } of this.rooms.values()) {
      for (const connection of connections) connection.stop();
    }
    for (const stream of this.streams) stream.destroy();
  }

  private refusalOf(request: IncomingMessage, address: string): Refusal | null {
    const { limits } = this.shared;
    if (!this.rules.isAllowedOrigin(request)) {
      const origin = quoted(request.headers.origin ?? '');
      const hint = 'If the page is yours, allow it with --origin or the option origins';
      return { reason: 'origin', advice: `pages of ${origin} are not allowed. ${hint}` };
    }
    if (this.streams.size >= limits.connections) return { reason: 'connections' };
    const isFull = (this.perAddress.get(address) ?? 0) >= limits.connectionsPerAddress;
    return isFull ? { reason: 'connectionsPerAddress' } : null;
  }

  private count(address: string, change: number): void {
    const count = (this.perAddress.get(address) ?? 0) + change;
    if (count === 0) this.perAddress.delete(address);
    else this.perAddress.set(address, count);
  }

  /** Emits the name of the room, or a refusal. */
  private admission(request: IncomingMessage, { room }: RelayClient): Observable<string | Refusal> {
    const { limits, scheduler } = this.shared;
    const late$ = of<Refusal>({ reason: 'admitMs' });
    return defer(async () => this.rules.admit(request)).pipe(
      map((answer): string | Refusal => {
        if (answer === true) return room;
        return typeof answer === 'string' && answer !== '' ? answer : { reason: 'admit' };
      }),
      // The message of the error may quote a ticket, so it stays out of the text.
      catchError((error: unknown) => of<Refusal>({ reason: 'admitFailed', error })),
      timeout({ first: limits.admitMs, with: () => late$, scheduler }),
    );
  }

  private enter(request: IncomingMessage, stream: Duplex, head: Buffer, client: RelayClient): void {
    const { rooms, shared } = this;
    const { limits, scheduler, report } = shared;
    const room = rooms.get(client.room) ?? {
      connections: new Set(),
      pace: new Pace(limits.roomBytesPerSecond, scheduler),
    };
    const { connections } = room;
    if (connections.size === 0 && rooms.size >= limits.rooms) {
      return this.refuse(stream, client, { reason: 'rooms' });
    }
    if (connections.size >= limits.connectionsPerRoom) {
      return this.refuse(stream, client, { reason: 'connectionsPerRoom' });
    }
    this.sockets.handleUpgrade(request, stream, head, (socket) => {
      const connection = new Connection(socket, request.socket, client, room, shared);
      connections.add(connection);
      rooms.set(client.room, room);
      socket.on('close', (code) => {
        connections.delete(connection);
        if (connections.size === 0) rooms.delete(client.room);
        report({ type: 'closed', ...client, code });
      });
      report({ type: 'connected', ...client });
    });
  }

  private refuse(stream: Duplex, client: RelayClient, { reason, advice, error }: Refusal): void {
    const { limits, report } = this.shared;
    const status = statuses[reason] ?? '503 Service Unavailable';
    reject(stream, `${status}: ${causeOf(reason, limits)}`);
    const event = refusedEvent(client, reason, advice ?? adviceOf(reason, limits));
    report(reason === 'admitFailed' ? { ...event, error } : event);
  }
}

function clientOf(request: IncomingMessage): RelayClient {
  return { address: request.socket.remoteAddress ?? 'unknown', room: pathOf(request) };
}

/** RFC 6455 §7.4.1. */
const tooLong = 1009;

function socketServer(limits: RelayLimits): WebSocketServer {
  /** `ws` closes after a long frame by itself, and gives no reason. */
  class ExplainingSocket extends WebSocket {
    override close(code?: number, reason?: string | Buffer): void {
      super.close(code, reason ?? (code === tooLong ? causeOf('frameBytes', limits) : undefined));
    }
  }
  const options: ServerOptions & { readonly closeTimeout: number } = {
    noServer: true,
    clientTracking: false,
    maxPayload: limits.frameBytes,
    // Each client gets one frame per turn of the event loop. Otherwise one read of 64 KiB could
    // hold 10,000 frames, and all other rooms would wait until each member has been sent them.
    allowSynchronousEvents: false,
    // A client that does not read within this time is cut off, and misses its close code.
    closeTimeout: 5000,
    WebSocket: ExplainingSocket,
  };
  return new WebSocketServer(options);
}
