/** The server of rooms: it passes each frame on to the other clients of the room. It needs Node. */
import type { IncomingMessage, Server } from 'node:http';
import { createServer } from 'node:http';
import { Server as TlsServer } from 'node:tls';
import type { Subscriber } from 'rxjs';
import { Observable } from 'rxjs';
import { ConfigError } from '../../../lib/index.js';
import { currentScheduler } from '../../clock/internal.js';
import {
  claimPath,
  isFromThisMachine,
  isLoopbackAddress,
  pathsBelow,
} from '../../network/websocket/internal.js';
import type { Address } from '../server/listen.js';
import { backlog, httpTimeouts, ListenError } from '../server/listen.js';
import type { RelayEvent } from './events.js';
import type { RelayOptions } from './options.js';
import { checkOptions, listenAddressOf, relayLimitsOf } from './options.js';
import { isAllowedOrigin } from './origins.js';
import { Buffers } from './outbox.js';
import { Rooms } from './rooms.js';

export { ConfigError } from '../../../lib/index.js';
export { ListenError } from '../server/listen.js';
export type { RelayClient, RelayEvent, RelayRefusalReason } from './events.js';
export type { Admission, RelayLimits, RelayOptions } from './options.js';

/**
 * Each subscription is one relay. It passes each frame on to the other clients of the sender's
 * room, in order, and stores nothing. It also answers the ping of a channel itself. It emits the
 * events `listening`, `connected`, `refused`, `paused` and `closed`, and never completes.
 * Unsubscribing closes all connections, and leaves your `server` open. It errors with a ListenError
 * if it can't listen, and with a ConfigError if the paths on `server` collide. Throws a ConfigError
 * for an invalid option.
 *
 * On a public address, it needs `admit` or `insecure`. Otherwise it throws a ConfigError for
 * `listen`, and errors with one when your `server` listens.
 *
 * A refused client gets the HTTP status 403 for its origin, 401 from `admit`, 500 if `admit`
 * throws, 429 beyond `connectionsPerAddress`, and 503 at the other limits. A frame that is too long
 * gets the close code 1009. A client that reads too slowly is disconnected, and gets the close code
 * 1008 only if it reads within 5 seconds.
 *
 * Rooms also work through any other WebSocket server that passes each frame on to its other
 * clients, in order. That server may drop frames.
 *
 *     clients   ---a--b---x--a'--      x: a page of another origin; a': a leaves
 *     relay     -l-c--c---r--d---      listening, connected, refused, closed
 *
 * @example
 * ```ts
 * import { relay } from 'rxraft/relay';
 *
 * relay({ listen: '127.0.0.1:8081', origins: ['https://game.example'] }).subscribe((event) => {
 *   if (event.type === 'refused') console.warn(event.text);
 * });
 * ```
 */
export function relay(options: RelayOptions = {}): Observable<RelayEvent> {
  checkOptions(options);
  const { origins = [], path } = options;
  const isLocalOnly = options.admit === undefined && options.insecure !== true;
  // A server that gets its connections from another one has no address to check.
  const admit = options.admit ?? (isLocalOnly ? isFromThisMachine : () => true);
  const address = listenAddressOf(options.listen);
  if (isLocalOnly && !isLoopbackAddress(address.host)) throw openToAll('listen', address);
  const limits = relayLimitsOf(options.limits);
  return new Observable((subscriber) => {
    const server = options.server ?? ownServer(address, subscriber);
    const rooms = new Rooms(
      {
        admit,
        isAllowedOrigin: (request) => isAllowedOrigin(request, origins, isOnLoopback(server)),
      },
      {
        limits,
        scheduler: options.scheduler ?? currentScheduler(),
        buffers: new Buffers(limits),
        report: (event) => subscriber.next(event),
      },
    );
    const release = claimPath(server, pathsBelow(path ?? '/'), rooms.onUpgrade.bind(rooms));
    if (release === null) throw new ConfigError('path', 'another relay has it: choose another');
    subscriber.add(release);
    subscriber.add(() => rooms.stop());
    if (path === undefined) refuseOtherEndpoints(server, subscriber);
    const onListening = (): void => {
      const bound = server.address();
      if (isLocalOnly && typeof bound === 'object' && bound !== null && !isOnLoopback(server)) {
        subscriber.error(openToAll('server', { host: bound.address, port: bound.port }));
      }
      subscriber.next({ type: 'listening', url: urlOf(server, path ?? '') });
    };
    server.on('listening', onListening);
    subscriber.add(() => server.off('listening', onListening));
    if (server.listening) onListening();
  });
}

function openToAll(option: string, { host, port }: Address): ConfigError {
  const text =
    `each program that reaches ${joined(host, port)} could enter any room. Listen on ` +
    '127.0.0.1, or call relay() with admit. If the path of a room is enough to protect it, allow ' +
    'this with --insecure or the option insecure';
  return new ConfigError(option, text);
}

/** Opens a server that ends with the subscriber. */
function ownServer({ host, port }: Address, subscriber: Subscriber<RelayEvent>): Server {
  const server = createServer(httpTimeouts, (request, response) => {
    const status = isHealthCheck(request) ? 200 : 426;
    response.writeHead(status, { 'content-type': 'text/plain', connection: 'close' });
    response.end('This is a relay of rxraft. Connect to it with a WebSocket.\n');
  });
  server.on('error', (error) => {
    // A server that listens goes on after an error such as too many open files.
    if (!server.listening) subscriber.error(new ListenError(joined(host, port), error, 'relay'));
  });
  subscriber.add(() => server.close().closeAllConnections());
  return server.listen(port, host, backlog);
}

/** Those of a node, and the usual ones of load balancers and hosting platforms. */
const healthPaths: readonly string[] = ['/livez', '/readyz', '/health', '/ready', '/healthz', '/'];

/** HAProxy sends OPTIONS. */
const healthMethods: readonly string[] = ['GET', 'HEAD', 'OPTIONS'];

function isHealthCheck({ method = '', url = '', headers }: IncomingMessage): boolean {
  const [path = ''] = url.split('?');
  // A handshake arrives here if a proxy has dropped its header Upgrade.
  const isHandshake = headers['sec-websocket-key'] !== undefined;
  return healthMethods.includes(method) && healthPaths.includes(path) && !isHandshake;
}

/** A relay on all paths would take the connections of other endpoints, whose paths are unknown. */
function refuseOtherEndpoints(server: Server, subscriber: Subscriber<RelayEvent>): void {
  const refuse = (): void => {
    const text = 'the server has another WebSocket endpoint: give the relay a path such as /relay';
    subscriber.error(new ConfigError('path', text));
  };
  const onListener = (event: unknown): void => {
    if (event === 'upgrade') refuse();
  };
  server.on('newListener', onListener);
  subscriber.add(() => server.off('newListener', onListener));
  if (server.listenerCount('upgrade') > 1) refuse();
}

function isOnLoopback(server: Server): boolean {
  const address = server.address();
  return typeof address === 'object' && address !== null && isLoopbackAddress(address.address);
}

function urlOf(server: Server, path: string): string {
  const address = server.address() ?? '';
  if (typeof address === 'string') return `ws+unix:${address}:${path}`;
  const scheme = server instanceof TlsServer ? 'wss' : 'ws';
  return `${scheme}://${joined(address.address, address.port)}${path}`;
}

function joined(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
