/** A connection from a Node process to a node: for the command line, and for nodes that forward. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { asyncScheduler, Observable } from 'rxjs';
import { WebSocket } from 'ws';
import { errorMessage, ConnectionLost } from '../errors.js';
import { openSocket, pulse } from '../network/websocket/connection.js';
import type { DialTls } from '../network/websocket/options.js';
import type { HistoryCheck } from './followed-history.js';
import type { Identity } from './identity.js';
import { encodeIdentity } from './identity.js';
import { RequestManager } from './request-manager.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { clientPath, clientQuery } from './protocol.js';

export interface ConnectOptions {
  /** Name of the cluster. Nodes of another cluster refuse the connection. Default: any cluster. */
  readonly cluster?: string;
  /** Default: any history. */
  readonly history?: HistoryCheck | undefined;
  /** The requests come from clients of this node, which forwards them. Default false. */
  readonly forwarded?: boolean;
  /** Default: the connection is not encrypted. */
  readonly tls?: DialTls | undefined;
  /** Time limit for opening the connection. Default 1,500. */
  readonly connectTimeoutMs?: number;
  /** Ping interval. A node that does not react within one interval is lost. Default 2,000. */
  readonly pingMs?: number;
  /** Maximum bytes of unsent requests; more are refused as overloaded. Default 64 MiB. */
  readonly maxBufferedBytes?: number;
}

export interface Connection<Request, Answer extends Typed> {
  readonly address: string;
  readonly isOpen: boolean;
  /**
   * Requests can overlap. If it rejects, the outcome is unknown, except for a ConnectionLost with
   * `wasSent` false. `who`: the client for which this node forwards the request.
   */
  ask(request: Request, who?: Identity): Promise<Answer | Failure>;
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

/** Maximum length of the reason in the error when a node refuses the connection. */
const maxReasonLength = 500;

/** Connects to the node at `host:port`. Rejects with ConnectionLost. */
export function connect<Request, Answer extends Typed>(
  address: string,
  protocol: Protocol<Request, Answer>,
  options: ConnectOptions = {},
): Promise<Connection<Request, Answer>> {
  const { cluster, connectTimeoutMs = 1500, tls } = options;
  const query = clientQuery(cluster, '', options.history);
  return new Promise((resolve, reject) => {
    const socket = openSocket(`${address}${clientPath}?${query}`, [protocol.name], tls, {
      perMessageDeflate: false,
      maxPayload: protocol.maxAnswerBytes ?? protocol.maxFrameBytes,
      followRedirects: false,
    });
    const fail = (cause: string): void => {
      clearTimeout(timeout);
      reject(new ConnectionLost(address, cause));
    };
    // A total limit: a server that sends one byte a second would never be idle.
    const timeout = setTimeout(() => {
      fail('no connection in time');
      socket.terminate();
    }, connectTimeoutMs);
    let tcpSocket: Socket | undefined;
    socket.on('upgrade', (response: Partial<IncomingMessage>) => (tcpSocket = response.socket));
    socket.on('unexpected-response', (_, response) => {
      let body = '';
      const end = (): void => {
        fail(
          body.trim().slice(0, maxReasonLength) ||
            `the node answered with status ${response.statusCode}`,
        );
        socket.terminate();
      };
      response.setEncoding('utf8');
      response.on('data', (text: string) => {
        body = (body + text).slice(0, 2 * maxReasonLength);
        if (body.trim().length >= maxReasonLength) end();
      });
      response.on('error', () => undefined);
      response.on('close', end);
    });
    socket.on('error', (error) => fail(withHint(errorMessage(error), tls !== undefined)));
    socket.on('close', () => fail('closed'));
    socket.on('open', () => {
      clearTimeout(timeout);
      resolve(new OpenConnection(address, protocol, socket, tcpSocket, options));
    });
  });
}

/** True if the cause of a failed connection may be a certificate or a token. */
export function isAccessFault(cause: string): boolean {
  return cause.includes('certificate');
}

/** Says what to do if the certificates of the two sides don't match. */
function withHint(cause: string, isSecure: boolean): string {
  if (/^(self.signed|unable to (verify|get))/.test(cause)) {
    return 'its certificate is from another authority: use the folders of one rxraft certs';
  }
  if (isSecure && /wrong version number|packet length too long/.test(cause)) {
    return 'this node has no certificates: leave out --certs';
  }
  return !isSecure && cause === 'socket hang up'
    ? 'the node closed the connection. If it has certificates, this client needs --certs'
    : cause;
}

/** Emits the open connection and never completes. Unsubscribing closes the connection. */
export function connected<Request, Answer extends Typed>(
  address: string,
  protocol: Protocol<Request, Answer>,
  options: ConnectOptions = {},
): Observable<Connection<Request, Answer>> {
  return new Observable((subscriber) => {
    const opening = connect(address, protocol, options);
    opening.then(
      (connection) => subscriber.next(connection),
      (error: unknown) => subscriber.error(error),
    );
    return () => {
      opening.then(
        (connection) => connection.close(),
        () => undefined,
      );
    };
  });
}

class OpenConnection<Request, Answer extends Typed> implements Connection<Request, Answer> {
  private readonly requests: RequestManager<Request, Answer>;
  private readonly maxBufferedBytes: number;
  private readonly isSecure: boolean;

  constructor(
    readonly address: string,
    protocol: Protocol<Request, Answer>,
    private readonly socket: WebSocket,
    private readonly tcpSocket: Socket | undefined,
    options: ConnectOptions,
  ) {
    const { forwarded = false, maxBufferedBytes = 64 << 20, pingMs = 2000, history } = options;
    this.maxBufferedBytes = maxBufferedBytes;
    this.isSecure = options.tls !== undefined;
    const send = (frames: readonly Uint8Array[]): void => this.send(frames);
    this.requests = new RequestManager(protocol, { address, forwarded, send, history });
    const heartbeat = pulse(socket, tcpSocket, { pingMs, scheduler: asyncScheduler }).subscribe({
      error: () => this.end('the node does not respond'),
    });
    socket.on('message', (data) => this.onFrame(data as Buffer));
    socket.on('error', (error) => this.end(errorMessage(error)));
    socket.on('close', (code, reason) => {
      heartbeat.unsubscribe();
      this.end(reason.toString() || `the connection was closed (${code})`);
    });
  }

  get isOpen(): boolean {
    return this.requests.isOpen;
  }

  ask(request: Request, who?: Identity): Promise<Answer | Failure> {
    if (this.socket.bufferedAmount + this.requests.pendingBytes > this.maxBufferedBytes) {
      const text = `${this.address} does not read requests fast enough: try again later`;
      return Promise.resolve({ type: 'refused', reason: 'overloaded', text });
    }
    // Without certificates, the leader could not trust the statement.
    const client = who !== undefined && this.isSecure ? encodeIdentity(who) : undefined;
    return this.requests.ask(request, client);
  }

  answers(request: Request): Observable<Answer | Failure> {
    return this.requests.answers(request);
  }

  close(cause = 'closed'): void {
    this.socket.close(1000);
    this.end(cause);
    // Do not wait for a node that does not answer the close frame.
    setTimeout(() => this.socket.terminate(), 500).unref();
  }

  /** Sends all frames in one write. */
  private send(frames: readonly Uint8Array[]): void {
    this.tcpSocket?.cork();
    for (const frame of frames) this.socket.send(frame);
    this.tcpSocket?.uncork();
  }

  private onFrame(data: Uint8Array): void {
    try {
      this.requests.onFrame(data);
    } catch (error) {
      this.end(`the node breaks the protocol: ${errorMessage(error)}`);
    }
  }

  private end(cause: string): void {
    if (!this.isOpen) return;
    if (this.socket.readyState === WebSocket.OPEN) this.socket.close();
    this.requests.end(cause);
  }
}
