/** One router for all WebSocket paths of an HTTP server. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import { Observable } from 'rxjs';
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import { shared } from '../../shared.js';
import { closeCode, peerPath } from './connection.js';
import type { Named } from './fair-limit.js';
import { FairLimit } from '../fair-limit.js';
import { addressOf, clientOf, isSpare, markAsPeer, refusalDelayMs } from './fair-limit.js';

export interface AcceptedSocket {
  readonly socket: WebSocket;
  /** The HTTP request that opened the connection. */
  readonly request: IncomingMessage;
}

export interface AcceptOptions {
  readonly path: string;
  /** A longer message closes its connection, in bytes. */
  readonly maxPayload: number;
  /** The most open connections. One client can have half of them. Default: no limit. */
  readonly maxSockets?: number;
  /** Who opens the connection, for that limit. Default: clients differ by their addresses. */
  readonly identify?: ((request: IncomingMessage) => Named | null) | undefined;
  /** Refuses a connection: `403 Forbidden: why`. Null accepts it. */
  readonly refuse?: (request: IncomingMessage) => string | null;
}

type Handler = (request: IncomingMessage, stream: Duplex, head: Buffer) => void;

interface Router {
  readonly routes: Map<string, Handler>;
  readonly remove: () => void;
}

const routers = shared('routers', new WeakMap<Server, Router>());

/**
 * The WebSockets that clients open on a path of a server. Never completes; unsubscribing closes all
 * connections and leaves the server as it was. Requests for other paths get a 404, unless the
 * server has an `upgrade` listener of its own.
 */
export function acceptSockets(
  server: Server,
  { path, maxPayload, maxSockets = Infinity, identify, refuse = () => null }: AcceptOptions,
): Observable<AcceptedSocket> {
  return new Observable((subscriber) => {
    const sockets = new WebSocketServer({ noServer: true, perMessageDeflate: false, maxPayload });
    const limit = new FairLimit(maxSockets);
    const remove = addRoute(server, path, (request, stream, head) => {
      const refusal = refuse(request);
      if (refusal !== null) return reject(stream, refusal);
      if (path === peerPath) markAsPeer(request.socket);
      const who = identify?.(request);
      const client = who ? clientOf(who, request.socket) : addressOf(request.socket);
      if (isSpare(request.socket) || !limit.take(client)) return rejectLater(stream);
      stream.on('close', () => limit.add(client, -1));
      sockets.handleUpgrade(request, stream, head, (socket) => {
        socket.on('error', () => undefined);
        subscriber.next({ socket, request });
      });
    });
    return () => {
      remove();
      const { clients } = sockets;
      for (const socket of clients) socket.close(closeCode.goingAway, 'the node is stopping');
      setTimeout(() => clients.forEach((socket) => socket.terminate()), 200).unref();
      sockets.close();
    };
  });
}

/**
 * Takes a path on a server of the user. Returns a function that gives it back, or null if the path
 * is taken.
 */
export function claimPath(server: Server, path: string, handler: Handler): (() => void) | null {
  if (routers.get(server)?.routes.has(path) === true) return null;
  const remove = addRoute(server, path, handler);
  // The event comes before the listener is added.
  const onListener = (event: unknown): void => {
    if (event === 'upgrade') queueMicrotask(() => hideRoutes(server));
  };
  hideRoutes(server.on('newListener', onListener));
  return () => {
    server.off('newListener', onListener);
    remove();
  };
}

const ownListeners = shared('upgradeListeners', new WeakSet<Handler>());

/** The `upgrade` listeners of `ws` and Fastify destroy a connection for a path that they lack. */
function hideRoutes(server: Server): void {
  for (const other of server.rawListeners('upgrade') as (Handler & { listener?: Handler })[]) {
    if (ownListeners.has(other)) continue;
    const filtered: Handler = (request, ...rest) => {
      const isOwn = offersWebSocket(request) && routeOf(server, request) !== undefined;
      if (!isOwn) other.call(server, request, ...rest);
    };
    // With `listener`, its owner can still remove it, as after `once`.
    ownListeners.add(Object.assign(filtered, { listener: other.listener ?? other }));
    server.off('upgrade', other).on('upgrade', filtered);
  }
}

export function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}

/** For `claimPath`: stands for a path and all paths below it. No URL has this character. */
export function pathsBelow(path: string): string {
  return `${path.replace(/\/$/, '')}/…`;
}

/** The route of exactly this path, or else the nearest one above it. */
function routeOf(server: Server, request: IncomingMessage): Handler | undefined {
  const routes = routers.get(server)?.routes ?? new Map<string, Handler>();
  const path = pathOf(request);
  const [nearest = ''] = [...routes.keys()]
    .filter((key) => key.endsWith('/…') && `${path}/`.startsWith(key.slice(0, -1)))
    .sort((a, b) => b.length - a.length);
  return routes.get(path) ?? routes.get(nearest);
}

function addRoute(server: Server, path: string, handler: Handler): () => void {
  const { routes, remove } = routers.get(server) ?? addRouter(server);
  routes.set(path, handler);
  return () => {
    routes.delete(path);
    if (routes.size === 0) remove();
  };
}

/** Newer versions of Node ask the server which offers of another protocol it accepts. */
type SelectiveServer = Server & { shouldUpgradeCallback?: (request: IncomingMessage) => boolean };

function offersWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

function hasBody({ headers }: IncomingMessage): boolean {
  return Number(headers['content-length']) > 0 || headers['transfer-encoding'] !== undefined;
}

function addRouter(server: SelectiveServer): Router {
  const routes = new Map<string, Handler>();
  const onUpgrade: Handler = (request, stream, head) => {
    // Node also emits requests that came before the connection was closed.
    if (stream.destroyed) return;
    const found = routeOf(server, request);
    if (found !== undefined && offersWebSocket(request)) return found(request, stream, head);
    if (server.listenerCount('upgrade') > 1) return;
    if (!offersWebSocket(request)) return ignoreUpgrade(server, request, stream, head);
    reject(stream, `404 Not Found: the WebSocket paths are ${[...routes.keys()].join(', ')}`);
  };
  ownListeners.add(onUpgrade);
  server.on('upgrade', onUpgrade);
  const { shouldUpgradeCallback: accepts } = server;
  if (accepts !== undefined) {
    // Node 26 consumes the body of an accepted offer, so `ignoreUpgrade` must not get one.
    // Other offers still go there: Node drops what is pipelined behind a declined offer.
    server.shouldUpgradeCallback = (request) =>
      (offersWebSocket(request) || !hasBody(request)) && accepts.call(server, request);
  }
  const remove = (): void => {
    routers.delete(server);
    server.off('upgrade', onUpgrade);
    if (accepts !== undefined) server.shouldUpgradeCallback = accepts;
  };
  const router = { routes, remove };
  routers.set(server, router);
  return router;
}

/**
 * Clients such as `curl --http2` and the one of Java offer another protocol with a plain request. A
 * server may ignore the offer (RFC 9110, §7.8), but Node has already detached the connection from
 * its parser. So the server gets the connection and the request again, without the offer.
 */
function ignoreUpgrade(
  server: Server,
  { method, url, httpVersion, rawHeaders }: IncomingMessage,
  stream: Duplex,
  head: Buffer,
): void {
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name = '', value = ''] = rawHeaders.slice(at, at + 2);
    if (name.toLowerCase() !== 'upgrade') lines.push(`${name}: ${value}`);
  }
  stream.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  afterReplies(stream, () => {
    server.emit(server instanceof TlsServer ? 'secureConnection' : 'connection', stream);
  });
}

/**
 * Waits for the replies to earlier requests: Node would never send a reply that a new parser queues
 * behind them. `_httpMessage` is the current one, and is not documented.
 */
function afterReplies(stream: Duplex & { _httpMessage?: ServerResponse }, next: () => void): void {
  if (!stream._httpMessage) return next();
  const ignore = (): void => undefined;
  stream.on('error', ignore);
  stream._httpMessage.once('finish', () => {
    if (!stream.destroyed) afterReplies(stream.off('error', ignore), next);
  });
}

/** Rejects a client at a limit. */
function rejectLater(stream: Duplex): void {
  const text = 'too many connections of this client; use another node';
  const timer = setTimeout(
    () => reject(stream, `503 Service Unavailable: ${text}`),
    refusalDelayMs,
  );
  stream.on('error', () => undefined);
  stream.on('close', () => clearTimeout(timer));
}

/** `status: text` */
export function reject(stream: Duplex, refusal: string): void {
  const [status = '', ...text] = refusal.split(': ');
  const body = Buffer.from(`${text.join(': ')}\n`);
  const head = [
    `HTTP/1.1 ${status}`,
    'Connection: close',
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${body.length}`,
  ];
  stream.on('error', () => undefined);
  stream.once('finish', () => stream.destroy());
  stream.end(Buffer.concat([Buffer.from(`${head.join('\r\n')}\r\n\r\n`), body]));
}
