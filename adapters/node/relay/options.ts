/** The options of a relay, with their defaults and checks. */
import type { IncomingMessage, Server } from 'node:http';
import { Server as NetServer } from 'node:net';
import type { SchedulerLike } from 'rxjs';
import { ConfigError } from '../../../lib/index.js';
import { validateAllowedOrigin } from '../server/access.js';
import type { Address } from '../server/listen.js';
import { parseAddress, validateAddress } from '../server/listen.js';

/** A name is the room of the connection, and `true` keeps its URL path. All else refuses it. */
export type Admission = string | boolean | null | undefined;

export interface RelayOptions {
  /**
   * `host:port` of a server of the relay's own. Port 0 is any free one. Default 127.0.0.1:8081. It
   * answers `/`, `/livez` and `/readyz` with 200.
   */
  readonly listen?: string;
  /** Your HTTP or HTTPS server, instead of `listen`. It stays open when the relay ends. */
  readonly server?: Server;
  /**
   * The relay takes only the WebSockets of this path and of the paths below it, such as `/relay`,
   * and reports nothing about other paths. Default: all paths. A `server` with WebSocket endpoints
   * of other libraries needs this option.
   */
  readonly path?: string;
  /**
   * Pages of these origins may connect, such as `https://game.example`, or all pages with `*`.
   * Programs, pages of the relay's own host, and on loopback local pages need no entry. But a page
   * on `http:` with a host name does, because any site can point its name at your machine.
   */
  readonly origins?: readonly string[];
  /**
   * Gets the HTTP request of each new connection, and decides which room the client enters. It may
   * be async. Default: each client enters the room of its URL path, and the relay must listen on
   * loopback or a Unix socket, unless `insecure` is set.
   *
   * - A text that is not empty: the client enters the room of that name.
   * - `true`: the client enters the room of its URL path, without the query.
   * - Any other result: the client is refused.
   * - If it throws or rejects, the client is refused. The error goes to the field `error` of the
   *   event `refused`, and not to the client.
   */
  readonly admit?: (request: IncomingMessage) => Admission | PromiseLike<Admission>;
  /**
   * Lets a relay without `admit` listen on a public address. Each program that reaches the port can
   * then enter any room, read its data, and pose as any member. Default false.
   */
  readonly insecure?: boolean;
  readonly limits?: Partial<RelayLimits>;
  /** For pings, the pace of rooms and the timeout of `admit`. Default: the event loop. */
  readonly scheduler?: SchedulerLike;
}

/** For buffers and the pace, each frame counts as 1 KiB longer than it is. */
export interface RelayLimits {
  /**
   * All connections, with those that wait for `admit`. Default 10,000. `ulimit -Hn` must be higher.
   */
  readonly connections: number;
  /** Those of one IP address. Behind a proxy, all clients have its address. Default 5,000. */
  readonly connectionsPerAddress: number;
  /** Default 100: a room has up to 32 members, and their reloads overlap. */
  readonly connectionsPerRoom: number;
  /** Rooms that have a connection. Default 6,000, which is more than one address can open. */
  readonly rooms: number;
  /** The longest message. A channel needs 16 KiB and 2 bytes. Default 64 KiB. */
  readonly frameBytes: number;
  /** What waits for one client. Beyond it, that client is closed. Default 16 MiB. */
  readonly bufferedBytes: number;
  /** What waits for all clients. Beyond it, the one with the most is closed. Default 256 MiB. */
  readonly totalBufferedBytes: number;
  /**
   * The pace of a room: a frame counts once for each connection in it. Beyond it, the senders are
   * paused, and lose nothing. Default 256 MiB. A program that floods many rooms still slows the
   * relay down, so keep it out with `admit`.
   */
  readonly roomBytesPerSecond: number;
  /** How long `admit` may take, in milliseconds. Default 10,000. */
  readonly admitMs: number;
  /** The time between pings. A client that is silent until the next is closed. Default 15,000. */
  readonly pingMs: number;
}

export const defaultLimits: RelayLimits = {
  connections: 10_000,
  connectionsPerAddress: 5000,
  connectionsPerRoom: 100,
  rooms: 6000,
  frameBytes: 64 << 10,
  bufferedBytes: 16 << 20,
  totalBufferedBytes: 256 << 20,
  roomBytesPerSecond: 256 << 20,
  admitMs: 10_000,
  pingMs: 15_000,
};

/** What a frame costs in memory and time beside its bytes, so that tiny frames count too. */
export const frameOverhead = 1024;

export const defaultListen = '127.0.0.1:8081';

/** Throws a ConfigError. */
export function checkOptions({ listen, server, path, origins = [], admit }: RelayOptions): void {
  if (server !== undefined && !((server as unknown) instanceof NetServer)) {
    const text = 'give the HTTP server: what app.listen() of Express returns, or fastify.server';
    throw new ConfigError('server', text);
  }
  if (server !== undefined && listen !== undefined) {
    throw new ConfigError('listen', 'give either listen or server');
  }
  if (path !== undefined && !/^\/[^?#\s]*$/.test(path)) {
    throw new ConfigError('path', 'write it as in /relay');
  }
  if (admit !== undefined && typeof admit !== 'function') {
    throw new ConfigError('admit', 'give a function that returns a room, true or false');
  }
  if (!Array.isArray(origins)) throw new ConfigError('origins', 'give a list');
  for (const origin of origins.map(String)) {
    if (origin === '*') continue;
    if (origin.includes('*')) {
      throw new ConfigError('origins', 'patterns are not supported: list each origin, or give *');
    }
    const fault = validateAllowedOrigin(origin);
    if (fault !== null) throw new ConfigError('origins', fault);
  }
}

/** Unlike a node, a relay may take any free port. Throws a ConfigError. */
export function listenAddressOf(listen: unknown = defaultListen): Address {
  const text = String(listen);
  const withPort = text.replace(/:0$/, ':1');
  if (validateAddress(withPort) !== null) {
    const hint = `write HOST:PORT, as in ${defaultListen}`;
    throw new ConfigError('listen', `${JSON.stringify(text)} is not an address: ${hint}`);
  }
  const { host, port } = parseAddress(withPort);
  return { host, port: withPort === text ? port : 0 };
}

/** Adds the defaults. Throws a ConfigError. */
export function relayLimitsOf(given: Partial<RelayLimits> = {}): RelayLimits {
  const entries = Object.entries<number | undefined>(given).filter(
    (entry): entry is [string, number] => entry[1] !== undefined,
  );
  for (const [name, value] of entries) {
    if (!Object.hasOwn(defaultLimits, name)) {
      const names = Object.keys(defaultLimits).join(', ');
      throw new ConfigError('limits', `${JSON.stringify(name)} is not one of ${names}`);
    }
    // Timers and `ws` take 32 bits.
    const most = /Ms$|^frameBytes$/.test(name) ? 2 ** 31 - 1 : Number.MAX_SAFE_INTEGER;
    if (!Number.isInteger(value) || value < 1 || value > most) {
      throw new ConfigError('limits', `${name} must be a whole number from 1 to ${most}`);
    }
  }
  return { ...defaultLimits, ...Object.fromEntries(entries) };
}
