/**
 * A connection to a node, on the WebSocket of a browser, of Node, or of `ws`. It ends when the
 * node does not accept it in time, or stops responding.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { Subscription, timer } from 'rxjs';
import { currentScheduler, ticks } from '../../clock/internal.js';
import type { Receiver } from '../../clock/internal.js';
import { DecodeError } from '../../codec/index.js';
import { errorMessage, ConnectionLost } from '../../errors.js';
import type { HistoryCheck } from './followed-history.js';
import type { Identity } from './identity.js';
import { encodeIdentity } from './identity.js';
import { RequestManager } from './request-manager.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { clientPath, clientQuery } from './protocol.js';

/** The part of `WebSocket` that a connection uses. */
export interface WebSocketLike {
  binaryType: string;
  readonly readyState: number;
  readonly bufferedAmount: number;
  onopen: ((event: never) => void) | null;
  onerror: ((event: never) => void) | null;
  onmessage: ((event: never) => void) | null;
  onclose: ((event: never) => void) | null;
  send(data: Uint8Array): void;
  close(): void;
}

/** `WebSocket`, or the class of `ws`. */
export type WebSocketClass = new (url: string, protocol: string) => WebSocketLike;

/** What a socket of `ws` offers beyond the standard. */
interface NodeSocket extends WebSocketLike {
  on(event: 'pong', listener: () => void): void;
  on(event: 'upgrade', listener: (response: { readonly socket?: TcpSocket }) => void): void;
  on(event: 'unexpected-response', listener: (_: unknown, response: HttpResponse) => void): void;
  ping(): void;
  terminate(): void;
}

interface TcpSocket {
  readonly bytesRead: number;
}

interface HttpResponse {
  readonly statusCode: number;
  setEncoding(encoding: 'utf8'): void;
  on(event: 'data' | 'error' | 'close', listener: (text: string) => void): void;
}

function isNodeSocket(socket: WebSocketLike | null): socket is NodeSocket {
  return socket !== null && 'on' in socket && 'ping' in socket && 'terminate' in socket;
}

/** Takes `host:port`, or an http or ws URL with any path. Throws a TypeError for anything else. */
export function clientUrl(address: string, cluster?: string, history?: HistoryCheck): string {
  const url = urlOf(address);
  if (url === null) {
    throw new TypeError(`${JSON.stringify(address)} is not an address: use host:port or a URL`);
  }
  if (url.pathname === '/') url.pathname = clientPath;
  url.search = clientQuery(cluster, url.search, history);
  return url.href;
}

/** Requires a port if there is no scheme: the default would be 80, which is hardly ever right. */
function urlOf(address: string): URL | null {
  const isUrl = /^[a-z]+:\/\//.test(address);
  if (isUrl ? !/^(http|ws)s?:/.test(address) : !/^[^/]+:\d+(\/|$)/.test(address)) return null;
  try {
    return new URL(isUrl ? address.replace(/^http/, 'ws') : `ws://${address}`);
  } catch {
    return null;
  }
}

/** Opens the socket to a node. */
export interface Dialer {
  open(address: string, protocol: SocketProtocol, history?: HistoryCheck): WebSocketLike;
  /** Adds a remedy to the error of a socket. */
  explain?(cause: string): string;
}

type SocketProtocol = Pick<Protocol<unknown, Typed>, 'name' | 'maxFrameBytes' | 'maxAnswerBytes'>;

/** Throws a TypeError if an address is invalid. */
export function webDialer(
  urls: readonly string[],
  { cluster, webSocket }: { readonly cluster?: string; readonly webSocket?: WebSocketClass },
): Dialer {
  if (urls.length === 0) throw new TypeError('no urls: give at least one node');
  for (const url of urls) clientUrl(url);
  const Socket = webSocket ?? (WebSocket as WebSocketClass);
  return { open: (url, { name }, history) => new Socket(clientUrl(url, cluster, history), name) };
}

export interface ConnectionOptions {
  /** Default: any history. */
  readonly history?: HistoryCheck | undefined;
  /** The requests come from clients of this node, which forwards them. Default false. */
  readonly forwarded?: boolean;
  /** Time limit for opening the connection. Default 3,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** A node that sends nothing is pinged, and must react within this time. Default 1,500. */
  readonly pingMs?: number | undefined;
  /** While true, `pingMs` does not apply: on a slow link, a ping waits behind long frames. */
  readonly isPatient?: () => boolean;
  /** Maximum bytes of unsent requests; more are refused as overloaded. Default 64 MiB. */
  readonly maxBufferedBytes?: number;
  /** For timers. Requests of one of its turns share a frame. */
  readonly scheduler?: SchedulerLike | undefined;
  readonly onOpen?: () => void;
  readonly onEnd?: (error: ConnectionLost) => void;
}

export interface Connection<Request, Answer extends Typed> {
  readonly address: string;
  readonly isOpen: boolean;
  /**
   * Requests can overlap. If it rejects, the outcome is unknown, except for a ConnectionLost with
   * `wasSent` false. `who`: the client for which this node forwards the request.
   */
  ask(request: Request, who?: Identity): Promise<Answer | Failure>;
  /** @internal `ask` without a promise. */
  send?(request: Request, receiver: Receiver<Answer | Failure>, who?: Identity): void;
  /**
   * All answers to a request that has many. Errors with ConnectionLost. The node keeps sending
   * answers after an unsubscribe, until the connection is closed.
   *
   *     answers         --a--b-----c--#
   */
  answers(request: Request): Observable<Answer | Failure>;
  /** Pending requests reject with a ConnectionLost of this cause. */
  close(cause?: string): void;
}

/** `denied`: the node does not admit this client. `silent`: it did not react in time. */
type Ending = 'denied' | 'silent' | 'closed';

/** Maximum length of the reason in the error when a node refuses the connection. */
const maxReasonLength = 500;

/** Silence is counted in ticks, so a pause of this process counts only once. */
const ticksPerPing = 3;

/** The standard WebSocket hides the response to a handshake. */
const noConnection =
  'no connection: the node is unreachable, or denies access (token, certificate, origin, cluster)';

/** Takes requests at once, and sends them when the socket is open. */
export class SocketConnection<Request, Answer extends Typed> {
  readonly requests: RequestManager<Request, Answer>;
  ending: Ending | null = null;
  private socket: WebSocketLike | null = null;
  private tcpSocket: TcpSocket | undefined;
  private readonly scheduler: SchedulerLike;
  private frames = 0;
  private timer = Subscription.EMPTY;

  constructor(
    readonly address: string,
    private readonly protocol: Protocol<Request, Answer>,
    dialer: Dialer,
    private readonly options: ConnectionOptions = {},
  ) {
    const { connectTimeoutMs = 3000, scheduler = currentScheduler() } = options;
    this.scheduler = scheduler;
    const send = (frames: readonly Uint8Array[]): void => {
      for (const frame of frames) this.socket?.send(frame);
    };
    this.requests = new RequestManager(protocol, { ...options, address, send, scheduler });
    this.requests.isHeld = true;
    try {
      this.listen(dialer.open(address, protocol, options.history), dialer);
      this.timer = timer(connectTimeoutMs, scheduler).subscribe(() =>
        this.close('no connection in time', 'silent'),
      );
    } catch (error) {
      this.timer = scheduler.schedule(() => this.close(errorMessage(error)));
    }
  }

  get isOpen(): boolean {
    return this.ending === null;
  }

  /** The refusal of a further request, if too many bytes wait to be sent. */
  get overload(): Failure | null {
    const { maxBufferedBytes = 64 << 20 } = this.options;
    const bytes = (this.socket?.bufferedAmount ?? 0) + this.requests.pendingBytes;
    if (bytes <= maxBufferedBytes) return null;
    const text = `limit reached: ${maxBufferedBytes} bytes that wait to be sent to ${this.address}`;
    return { type: 'refused', reason: 'overloaded', text };
  }

  ask(request: Request, who?: Identity): Promise<Answer | Failure> {
    return new Promise((resolve, reject) => this.send(request, { resolve, reject }, who));
  }

  send(request: Request, receiver: Receiver<Answer | Failure>, who?: Identity): void {
    const { overload } = this;
    if (overload !== null) receiver.resolve(overload);
    else this.requests.send(request, receiver, who && encodeIdentity(who));
  }

  answers(request: Request): Observable<Answer | Failure> {
    return this.requests.answers(request);
  }

  /** Pending requests fail with a ConnectionLost of this cause. */
  close(cause = 'closed', ending: Ending = 'closed'): void {
    if (!this.isOpen) return;
    const { socket } = this;
    this.ending = ending;
    this.timer.unsubscribe();
    socket?.close();
    // `ws` would wait 30 seconds for a frozen node to answer the close frame.
    if (isNodeSocket(socket)) socket.terminate();
    this.options.onEnd?.(new ConnectionLost(this.address, cause));
    this.requests.end(cause);
  }

  private listen(socket: WebSocketLike, dialer: Dialer): void {
    this.socket = socket;
    socket.onopen = () => this.onOpen();
    socket.onmessage = ({ data }: { readonly data: unknown }) => this.onFrame(data);
    // Some versions of Node send no `close` after an error.
    socket.onerror = ({ message = '' }: { readonly message?: string }) => {
      if (isNodeSocket(socket) && message !== '') this.close(dialer.explain?.(message) ?? message);
      else this.close(this.requests.isHeld ? noConnection : 'the connection failed');
    };
    socket.onclose = ({ code, reason }: { readonly code: number; readonly reason: string }) =>
      this.close(reason || `the connection was closed (${code})`);
    if (isNodeSocket(socket)) {
      socket.on('pong', () => (this.frames += 1));
      socket.on('upgrade', (response) => (this.tcpSocket = response.socket));
      socket.on('unexpected-response', (_, response) => this.onRefused(response));
    } else socket.binaryType = 'arraybuffer';
  }

  private onRefused(response: HttpResponse): void {
    const { statusCode } = response;
    let body = '';
    const end = (): void =>
      this.close(
        body.trim().slice(0, maxReasonLength) || `the node answered with status ${statusCode}`,
        statusCode === 401 || statusCode === 403 ? 'denied' : 'closed',
      );
    response.setEncoding('utf8');
    response.on('data', (text) => {
      body += text;
      if (body.length >= maxReasonLength) end();
    });
    response.on('error', end);
    response.on('close', end);
  }

  private onOpen(): void {
    if (!this.isOpen) return;
    this.timer.unsubscribe();
    this.timer = this.watchSilence();
    this.requests.isHeld = false;
    this.requests.flush();
    this.options.onOpen?.();
  }

  private watchSilence(): Subscription {
    const { pingMs = 1500, isPatient } = this.options;
    let before = 0;
    let silentTicks = 0;
    return ticks(pingMs / ticksPerPing, this.scheduler).subscribe((periods) => {
      const received = this.frames + (this.tcpSocket?.bytesRead ?? 0);
      // The time for an answer begins with the ping.
      const counted = silentTicks === 0 ? 1 : silentTicks + periods;
      silentTicks = received === before && !this.requests.isIdle ? counted : 0;
      before = received;
      if (silentTicks === 1) this.ping();
      if (silentTicks >= ticksPerPing + 1 && isPatient?.() !== true)
        this.close('the node does not respond', 'silent');
    });
  }

  /** The standard WebSocket can't ping, so it sends a request. */
  private ping(): void {
    const { probe } = this.protocol;
    if (isNodeSocket(this.socket)) this.socket.ping();
    else if (probe !== undefined) this.requests.ask(probe).catch(() => undefined);
  }

  private onFrame(data: unknown): void {
    if (!this.isOpen) return;
    this.frames += 1;
    try {
      const frame = data instanceof ArrayBuffer ? new Uint8Array(data) : data;
      if (!(frame instanceof Uint8Array)) throw new DecodeError('text instead of bytes');
      this.requests.onFrame(frame);
    } catch (error) {
      this.close(`the node breaks the protocol: ${errorMessage(error)}`);
    }
  }
}
