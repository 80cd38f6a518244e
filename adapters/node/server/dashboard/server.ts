/**
 * Serves the dashboard's WebSockets on the path `/live` of a node. The limits keep pages from
 * ending the node, blocking it, or filling its memory. A page that reads too slowly is
 * disconnected.
 */
import type { IncomingHttpHeaders, IncomingMessage, Server } from 'node:http';
import type { Subscription } from 'rxjs';
import { asyncScheduler, EMPTY, ignoreElements, Observable, tap } from 'rxjs';
import type { WebSocket } from 'ws';
import type { NodeId } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import {
  acceptSockets,
  closeCode,
  closeReason,
  openSocket,
  pulse,
} from '../../../network/websocket/internal.js';
import type { DialTls } from '../../../network/websocket/internal.js';
import type { Identity } from '../../rpc/identity.js';
import { anonymous, unidentified } from '../../rpc/identity.js';
import { dashboardPath, dashboardProtocol, maxAppFrameBytes } from './protocol.js';
import type { AppRequest, DashboardRequest, PageAnswer, PageRequest } from './requests.js';
import { isAppRequest, maxRequestBytes, parseDashboardRequest } from './requests.js';

/** Limits for dashboard pages. */
export interface DashboardLimits {
  /** Open pages. Beyond the limit, new ones are refused. One client can have half. Default 64. */
  readonly pages: number;
  /** Pending requests of one page. Beyond the limit, new ones are refused. Default 256. */
  readonly requests: number;
  /** Unread bytes of one page, before it is disconnected. Default 1 MiB, and 3 for an app. */
  readonly unreadBytes: number;
}

export interface DashboardServerOptions {
  /**
   * The frames of this node, or of another one: a page that was loaded over HTTPS gets all frames
   * from one node, because the browser may not trust the others. Subscribed once per page.
   */
  readonly frame$: (id: NodeId | null) => Observable<string>;
  /** Answers requests for keys. Never rejects. */
  readonly answer: (request: PageRequest, who: Identity) => Promise<PageAnswer>;
  /** The same for the tables and timers of an app. Default: they are refused. */
  readonly answerApp?: ((request: AppRequest, who: Identity) => Promise<PageAnswer>) | undefined;
  /** Who has opened the page. Null refuses it. Default: no check. */
  readonly identify?: (request: IncomingMessage) => Identity | null;
  /** Returns why the role of a client keeps it from having an identity, or null. */
  readonly refuseNarrow?: (request: IncomingMessage) => string | null;
  /** Returns why a web page may not connect, or null if it may. */
  readonly refusePage: (headers: IncomingHttpHeaders) => string | null;
  readonly limits?: Partial<DashboardLimits>;
  /** Ping interval. A page that does not react within one interval is lost. Default 10,000. */
  readonly pingMs?: number;
}

const defaultLimits: DashboardLimits = Object.freeze({
  pages: 64,
  requests: 256,
  unreadBytes: 1 << 20,
});

/** A list counts as this many requests, because it reads many values. */
const listWeight = 32;

/** Serves pages while it is subscribed; never emits or completes. */
export function dashboardServer(
  server: Server,
  options: DashboardServerOptions,
): Observable<never> {
  const recordBytes = options.answerApp ? maxAppFrameBytes : 0;
  const unreadBytes = defaultLimits.unreadBytes + recordBytes;
  const limits = { ...defaultLimits, unreadBytes, ...options.limits };
  const socket$ = acceptSockets(server, {
    path: dashboardPath,
    maxPayload: Math.max(maxRequestBytes, recordBytes),
    maxSockets: limits.pages,
    refuse: (request) => refusalOf(request, options),
    identify: options.identify,
  });
  return socket$.pipe(
    tap(({ socket, request }) => {
      const { identify = () => anonymous() } = options;
      const who = identify(request);
      if (who === null) socket.terminate();
      else new Page(socket, request, options, limits, who);
    }),
    ignoreElements(),
  );
}

function refusalOf(
  request: IncomingMessage,
  { identify, refuseNarrow, refusePage }: DashboardServerOptions,
): string | null {
  const { headers } = request;
  const refusal = headers.origin === undefined ? null : refusePage(headers);
  if (refusal !== null) return `403 Forbidden: ${refusal}`;
  if (identify?.(request) === null) {
    const narrow = refuseNarrow?.(request);
    return narrow ? `403 Forbidden: ${narrow}` : `401 Unauthorized: ${unidentified}`;
  }
  const protocols = (headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
  if (!protocols.includes(dashboardProtocol)) {
    return `400 Bad Request: this node uses the protocol ${dashboardProtocol}. Reload the page`;
  }
  return null;
}

function refuseApp(): Promise<PageAnswer> {
  return Promise.resolve({ outcome: 'refused', text: 'this program is not an app' });
}

/** The frames of another node. Completes when it can't be reached, or is lost. */
export function framesOf(
  address: string | undefined,
  tls: DialTls | undefined,
  handshakeTimeoutMs: number,
  request?: DashboardRequest,
): Observable<string> {
  if (address === undefined) return EMPTY;
  return new Observable((subscriber) => {
    const socket = openSocket(`${address}${dashboardPath}`, [dashboardProtocol], tls, {
      perMessageDeflate: false,
      handshakeTimeout: handshakeTimeoutMs,
    });
    if (request) socket.on('open', () => socket.send(JSON.stringify(request)));
    socket.on('message', (data) => subscriber.next((data as Buffer).toString()));
    socket.on('error', () => undefined);
    socket.on('close', () => subscriber.complete());
    return () => socket.terminate();
  });
}

/** The connection of one page. */
class Page {
  private readonly frames: Subscription;
  private pending = 0;

  constructor(
    private readonly socket: WebSocket,
    request: IncomingMessage,
    private readonly options: DashboardServerOptions,
    private readonly limits: DashboardLimits,
    private readonly who: Identity,
  ) {
    const { pingMs = 10_000 } = options;
    const node = new URLSearchParams(request.url?.split('?')[1]).get('node');
    const onEnd = (): void => socket.close(closeCode.tryAgainLater, 'the node does not answer');
    this.frames = options
      .frame$(node)
      .subscribe({ next: (frame) => this.send(frame), error: onEnd, complete: onEnd });
    this.frames.add(
      pulse(socket, request.socket, { pingMs, scheduler: asyncScheduler }).subscribe({
        error: () => socket.terminate(),
      }),
    );
    socket.on('error', () => undefined);
    socket.on('close', () => this.frames.unsubscribe());
    socket.on('message', (data, isBinary) => this.onFrame(data as Buffer, isBinary));
  }

  private onFrame(frame: Buffer, isBinary: boolean): void {
    if (this.socket.readyState !== this.socket.OPEN) return;
    let request: DashboardRequest;
    try {
      if (isBinary) throw new Error('bytes instead of text');
      request = parseDashboardRequest(frame.toString());
    } catch (error) {
      return this.end(closeCode.unreadable, `not ${dashboardProtocol}: ${errorMessage(error)}`);
    }
    void this.handle(request);
  }

  private async handle({ id, ...request }: DashboardRequest): Promise<void> {
    const { answer, answerApp = refuseApp } = this.options;
    if (this.pending >= this.limits.requests) {
      return this.reply(id, { outcome: 'refused', text: 'too many requests of this page at once' });
    }
    const weight = request.type === 'list' || isAppRequest(request) ? listWeight : 1;
    this.pending += weight;
    const outcome = await (isAppRequest(request)
      ? answerApp(request, this.who)
      : answer(request, this.who));
    this.pending -= weight;
    this.reply(id, outcome);
  }

  private reply(id: number, outcome: PageAnswer): void {
    this.send(JSON.stringify({ type: 'answer', id, ...outcome }));
  }

  private send(frame: string): void {
    const { socket, limits } = this;
    if (socket.readyState !== socket.OPEN) return;
    if (socket.bufferedAmount + frame.length > limits.unreadBytes) {
      return this.end(
        closeCode.tryAgainLater,
        `the page reads too slowly: more than ${limits.unreadBytes} unread bytes`,
      );
    }
    socket.send(frame);
  }

  /** Terminates the connection if the page does not read the close frame either. */
  private end(code: number, reason: string): void {
    this.frames.unsubscribe();
    this.socket.close(code, closeReason(reason));
    setTimeout(() => this.socket.terminate(), 1000).unref();
  }
}
