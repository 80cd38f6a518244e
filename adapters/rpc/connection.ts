/**
 * A connection to a node over the WebSocket API of browsers and Node 22. Node 20 needs the class of
 * `ws`.
 */
import type { SchedulerLike } from 'rxjs';
import { Observable } from 'rxjs';
import { errorMessage, ConnectionLost } from '../errors.js';
import { DecodeError } from '../codec/values.js';
import type { HistoryCheck } from './followed-history.js';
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

export interface ClientConnection<Request, Answer extends Typed> {
  readonly address: string;
  readonly isOpen: boolean;
  /** Bytes of requests that wait to be sent. */
  readonly bufferedAmount: number;
  /** All answers to a request. Errors with ConnectionLost; never completes. */
  answers(request: Request): Observable<Answer | Failure>;
  close(): void;
}

/** Throws a TypeError if there is neither a given nor a global WebSocket. */
export function socketClass(given?: WebSocketClass): WebSocketClass {
  const found = given ?? (globalThis as { readonly WebSocket?: WebSocketClass }).WebSocket;
  if (found !== undefined) return found;
  throw new TypeError(
    'there is no global WebSocket: pass the one of the package ws as the option webSocket',
  );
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

export interface SocketOptions {
  readonly cluster?: string;
  readonly history?: HistoryCheck | undefined;
  readonly webSocket?: WebSocketClass;
  /** Requests of one turn of this scheduler share a frame. Default `turnScheduler`. */
  readonly scheduler?: SchedulerLike;
}

/** Emits the connection when it is open. Errors with ConnectionLost. Unsubscribing closes it. */
export function socketConnection<Request, Answer extends Typed>(
  address: string,
  protocol: Protocol<Request, Answer>,
  options: SocketOptions,
): Observable<ClientConnection<Request, Answer>> {
  return new Observable((subscriber) => {
    const Socket = socketClass(options.webSocket);
    const url = clientUrl(address, options.cluster, options.history);
    const socket = new Socket(url, protocol.name);
    const connection = new SocketConnection<Request, Answer>(address, protocol, socket, options);
    socket.binaryType = 'arraybuffer';
    socket.onopen = () => subscriber.next(connection);
    socket.onerror = () => undefined;
    socket.onmessage = ({ data }: { readonly data: unknown }) => connection.onFrame(data);
    socket.onclose = ({ code, reason }: { readonly code: number; readonly reason: string }) => {
      const cause = reason || `no connection (${code})`;
      connection.end(cause);
      subscriber.error(new ConnectionLost(address, cause));
    };
    return () => {
      connection.end('closed');
      socket.close();
    };
  });
}

class SocketConnection<Request, Answer extends Typed> implements ClientConnection<Request, Answer> {
  private readonly requests: RequestManager<Request, Answer>;

  constructor(
    readonly address: string,
    protocol: Protocol<Request, Answer>,
    private readonly socket: WebSocketLike,
    { scheduler, history }: SocketOptions,
  ) {
    const send = (frames: readonly Uint8Array[]): void =>
      frames.forEach((each) => socket.send(each));
    this.requests = new RequestManager(protocol, {
      address,
      send,
      history,
      ...(scheduler && { scheduler }),
    });
  }

  get isOpen(): boolean {
    return this.requests.isOpen;
  }

  get bufferedAmount(): number {
    return this.socket.bufferedAmount + this.requests.pendingBytes;
  }

  answers(request: Request): Observable<Answer | Failure> {
    return this.requests.answers(request);
  }

  close(): void {
    this.socket.close();
  }

  onFrame(data: unknown): void {
    try {
      // new Uint8Array('1000000') would allocate that many bytes.
      if (!(data instanceof ArrayBuffer)) throw new DecodeError('text instead of bytes');
      this.requests.onFrame(new Uint8Array(data));
    } catch (error) {
      this.end(`the node breaks the protocol: ${errorMessage(error)}`);
      this.socket.close();
    }
  }

  end(cause: string): void {
    this.requests.end(cause);
  }
}
