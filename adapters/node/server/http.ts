/**
 * Serves health checks, `/status`, `/metrics`, the dashboard, and the routes of the machine.
 * The limits keep clients from ending the node, blocking its event loop, or filling its memory.
 */
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { firstValueFrom, fromEvent, Observable, race, timer } from 'rxjs';
import { errorMessage } from '../../errors.js';
import { FairLimit } from '../../network/internal.js';
import { clientOf, isSpare, refusalDelayMs } from '../../network/websocket/internal.js';
import type { NodeStatus } from '../replica/protocol.js';
import { Admission } from '../rpc/admission.js';
import type { Identity } from '../rpc/identity.js';
import { anonymous, unidentified } from '../rpc/identity.js';
import type { AccessRules } from './access.js';
import { refuseNavigation, refusePage } from './access.js';
import { isPreflight, preflightReply, sharedWith } from './cors.js';
import { clusterFile, pageFile } from './dashboard/files.js';
import { sendEvents } from './event-stream.js';
import type { Reply } from './reply.js';
import {
  errorReply,
  jsonReply,
  malformed,
  metricsReply,
  notReady,
  overloaded,
  overloadedStatus,
  refusalReply,
  sendHead,
  sendReply,
  statusReply,
  unknownStatus,
} from './reply.js';
import type { Reserve, Target } from './request.js';
import { bodyOf, targetOf } from './request.js';
import type { Credential } from './security/rights.js';
import { asIdentity } from './security/rights.js';

/** A path of a machine. */
export interface Route {
  /** With a slash at its end, as `/kv/`, it stands for all paths that begin with it. */
  readonly path: string;
  readonly methods: readonly string[];
  /** A request with a longer body is refused. */
  readonly maxBodyBytes: number;
  /** Never rejects. */
  readonly handle: (request: RouteRequest) => Promise<Reply>;
}

export interface RouteRequest extends Pick<Target, 'query'> {
  readonly who: Identity;
  readonly method: string;
  /** The rest of the path, still percent-encoded. */
  readonly rest: string;
  readonly headers: IncomingMessage['headers'];
  readonly body: Uint8Array;
}

/** Handles a request of this client. */
export type OnRequest = (request: IncomingMessage, response: ServerResponse, who: Identity) => void;

/** Limits for all clients. One client can take half of each: see `FairLimit`. */
export interface HttpLimits {
  /** The buffers for bodies and replies. Default 128 MiB. */
  readonly bytes: number;
  /** Open streams of events. Default 2,048. */
  readonly streams: number;
  /** A client is disconnected if it does not read its reply within this time. Default 30,000. */
  readonly unreadMs: number;
  /** A reply with the status 429 is sent after this time. Default `refusalDelayMs`. */
  readonly refusalDelayMs: number;
}

export interface HttpOptions extends AccessRules {
  /** Who sends a request. Null: only health checks are answered. Default: no check. */
  readonly identify?: (request: IncomingMessage) => Credential | null;
  /** Returns why the role of a client keeps it from having an identity, or null. */
  readonly refuseNarrow?: (request: IncomingMessage) => string | null;
  /** Whether any client has authenticated from the address of a request. Default: true. */
  readonly isKnown?: (request: IncomingMessage) => boolean;
  /** Replies to a browser that logs in. Null: the path is another one. */
  readonly login?: (request: IncomingMessage, target: Target) => Reply | null;
  readonly status: () => NodeStatus;
  /** The first sentence of `/status`: see `verdictOf`. */
  readonly verdict: () => Promise<string>;
  /** The text for Prometheus. */
  readonly metrics: () => Promise<string>;
  /** The reason if clients should use another node, otherwise null. */
  readonly unreadiness: () => Promise<string | null>;
  /** The same for the tables of an app. `?exclude=migrations` skips it. */
  readonly migrations?: () => string | null;
  readonly routes?: readonly Route[] | undefined;
  /** Handles all other paths. The dashboard is then at `/dashboard/` only. */
  readonly onRequest?: OnRequest | undefined;
  /** Called for each request that the server refuses: see `Reply`. */
  readonly onRefused?: (reason: string) => void;
  /** Counts a request for a route once its body has arrived. Default: the default limits. */
  readonly admission?: Admission;
  readonly limits?: Partial<HttpLimits>;
}

const defaultLimits: HttpLimits = Object.freeze({
  bytes: 128 << 20,
  streams: 2048,
  unreadMs: 30_000,
  refusalDelayMs,
});

/**
 * The pending requests of one connection. Beyond the limit the connection is closed, because Node
 * reads tens of thousands of pipelined requests in one turn.
 */
const maxPipelined = 100;

/** The memory of a request without its body: up to 16 KiB of headers, and its objects. */
const requestOverheadBytes = 32 << 10;

const reads = ['GET', 'HEAD'];

/** Serves while it is subscribed. Never emits or completes. */
export function serveHttp(server: Server, options: HttpOptions): Observable<never> {
  return new Observable(() => {
    const handler = new HttpHandler(options);
    const onRequest: RequestListener = (request, response) => void handler.serve(request, response);
    const onClientError = (error: NodeJS.ErrnoException, socket: Duplex): void =>
      handler.onClientError(error, socket);
    server.on('request', onRequest);
    // Emitted before the client sends a body, which may be refused.
    server.on('checkContinue', onRequest);
    server.on('clientError', onClientError);
    return () => {
      server.off('request', onRequest);
      server.off('checkContinue', onRequest);
      server.off('clientError', onClientError);
    };
  });
}

/** Frameworks expect that Node has done this, but it does not if `checkContinue` has a listener. */
export function continueIfAsked(request: IncomingMessage, response: ServerResponse): void {
  if (request.headers.expect?.toLowerCase() === '100-continue') response.writeContinue();
}

function callHandler(handler: OnRequest, ...[request, response, who]: Parameters<OnRequest>): void {
  continueIfAsked(request, response);
  if ('handle' in handler && 'use' in handler) {
    // Express and Connect would call a third argument as `next`.
    Reflect.apply(handler, undefined, [request, Object.assign(response, { locals: { who } })]);
  } else handler(request, response, who);
}

class HttpHandler {
  private readonly limits: HttpLimits;
  private readonly admission: Admission;
  private readonly bytes: FairLimit;
  private readonly streams: FairLimit;
  /** The current readiness check, which all requests share. */
  private unreadiness: Promise<string | null> | null = null;
  /** Requests in progress, by connection. */
  private readonly pendingRequests = new WeakMap<Duplex, Set<ServerResponse>>();

  constructor(private readonly options: HttpOptions) {
    this.limits = { ...defaultLimits, ...options.limits };
    this.admission = options.admission ?? new Admission();
    this.bytes = new FairLimit(this.limits.bytes);
    this.streams = new FairLimit(this.limits.streams);
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = request;
    const pending = this.pendingOn(socket);
    if (pending.size >= maxPipelined) {
      socket.destroy();
      return;
    }
    const { identify = () => anonymous() } = this.options;
    const who = identify(request);
    // Each further request needs a new handshake, and those are limited: see `HandshakeLimit`.
    if (who === null && this.options.isKnown?.(request) === false) response.shouldKeepAlive = false;
    const client = clientOf(who ?? anonymous(), socket);
    let reserved = 0;
    let isClosed = false;
    const reserve: Reserve = (bytes) => {
      if (isClosed || !this.bytes.take(client, bytes)) return false;
      reserved += bytes;
      return true;
    };
    pending.add(response);
    const release = (): void => {
      this.bytes.add(client, -reserved);
      reserved = 0;
    };
    response.on('close', () => {
      isClosed = true;
      pending.delete(response);
      release();
    });
    request.on('error', () => undefined);
    response.on('error', () => undefined);
    const target = targetOf(request.url ?? '');
    let reply = await this.replyTo(request, response, target, who, reserve).catch(
      (error: unknown) => errorReply(500, 'failed', errorMessage(error)),
    );
    if (reply?.stream !== undefined && !this.streams.allows(client)) {
      reply = overloaded('too many watches at once: close one, or watch a common prefix');
    }
    if (reply?.refusal !== undefined) this.options.onRefused?.(reply.refusal);
    if (reply?.status === overloadedStatus && !isClosed) {
      release();
      await firstValueFrom(race(timer(this.limits.refusalDelayMs), fromEvent(response, 'close')));
    }
    if (isClosed || reply === null) return;
    const { origin } = request.headers;
    if (origin !== undefined && this.isShared(request, target)) reply = sharedWith(origin, reply);
    const { unreadMs } = this.limits;
    if (reply.stream === undefined || request.method === 'HEAD')
      sendReply(request, response, reply);
    else {
      this.streams.add(client, 1);
      sendHead(response, reply);
      await sendEvents(response, reply.stream, { reserve, release, unreadMs });
      this.streams.add(client, -1);
    }
    if (!pending.has(response)) return;
    const unreadTimer = setTimeout(() => socket.destroy(), unreadMs);
    response.on('close', () => clearTimeout(unreadTimer));
  }

  /** Replies to requests that are malformed, or sent too slowly. */
  onClientError(error: NodeJS.ErrnoException, socket: Duplex): void {
    if (!socket.writable || this.pendingOn(socket).size > 0 || error.code === 'ECONNRESET') {
      socket.destroy();
      return;
    }
    const reply = replyToClientError(error.code);
    const body = String(reply.body ?? '');
    socket.once('finish', () => socket.destroy());
    socket.end(
      `HTTP/1.1 ${reply.status} Refused\r\nConnection: close\r\n` +
        `Content-Type: application/json; charset=utf-8\r\nContent-Length: ${body.length}\r\n\r\n` +
        body,
    );
  }

  private pendingOn(socket: Duplex): Set<ServerResponse> {
    const known = this.pendingRequests.get(socket);
    if (known !== undefined) return known;
    const pending = new Set<ServerResponse>();
    this.pendingRequests.set(socket, pending);
    // Node does not close the responses that wait behind another one.
    socket.once('close', () => {
      for (const response of pending) if (response.socket === null) response.emit('close');
    });
    return pending;
  }

  /** Whether the page that sent a request may read the reply. */
  private isShared({ headers }: IncomingMessage, target: Target | Reply): boolean {
    return (
      ('status' in target || this.isOwn(target.path)) && refusePage(headers, this.options) === null
    );
  }

  /** Null: `onRequest` replies. */
  private async replyTo(
    request: IncomingMessage,
    response: ServerResponse,
    target: Target | Reply,
    client: Credential | null,
    reserve: Reserve,
  ): Promise<Reply | null> {
    const { method = '', headers } = request;
    const { options } = this;
    if ('status' in target) return target;
    const { path, query, host } = target;
    if (host !== undefined) headers.host = host;
    // Supervisors and load balancers send no host name, or any.
    const refusal = healthPaths.includes(path) ? null : refusePage(headers, options);
    if (refusal !== null) return refusalReply(403, 'origin', refusal);
    if (isSpare(request.socket) && !nodePaths.includes(path)) {
      return overloaded('too many connections of this address');
    }
    const route = this.routeOf(path);
    const isRoute = route !== undefined;
    const allowed = isRoute ? route.methods : reads;
    if (isPreflight(request) && this.isOwn(path)) return preflightReply(request, allowed);
    const who = this.identityAt(path, client);
    // Supervisors and load balancers have no certificate.
    const isDenied = who === null && !healthPaths.includes(path);
    const narrow = isDenied && options.refuseNarrow?.(request);
    if (narrow) return refusalReply(403, 'forbidden', narrow);
    const login = options.login?.(request, target) ?? null;
    if (login !== null) return login;
    if (isDenied) {
      return refusalReply(401, 'unidentified', unidentified, { 'www-authenticate': 'Bearer' });
    }
    if (!this.isOwn(path) && options.onRequest !== undefined && who !== null) {
      if (who.role === 'read' && !reads.includes(method)) {
        return refusalReply(
          403,
          'forbidden',
          `${who.name} has the role read: ${method} needs write`,
        );
      }
      callHandler(options.onRequest, request, response, who);
      return null;
    }
    if (headers.expect !== undefined && headers.expect.toLowerCase() !== '100-continue') {
      return errorReply(417, 'malformed', 'the only supported value of Expect is 100-continue');
    }
    const file = isRoute ? null : this.fileOf(path);
    if (!isRoute && file === null && !nodePaths.includes(path)) {
      return errorReply(404, 'noSuchPath', `the paths of this node are ${this.paths}`);
    }
    if (!allowed.includes(method)) {
      const allow = allowed.join(', ');
      const text = `${isRoute ? route.path : path} supports only ${allow}`;
      return errorReply(405, 'noSuchMethod', text, { allow });
    }
    if (file !== null) return file;
    // No limit applies to health checks, `/status` and `/metrics`: a supervisor restarts a node
    // that refuses them.
    if (path === '/livez' || path === '/health') return jsonReply(200, { up: true });
    if (path === '/status') return statusReply(query, headers, options);
    if (path === '/metrics') return metricsReply(await options.metrics());
    if (isRoute && who !== null) {
      const navigation = refuseNavigation(headers);
      if (navigation !== null) return refusalReply(403, 'origin', navigation);
      const body = await bodyOf(request, response, route.maxBodyBytes, reserve);
      if ('status' in body) return body;
      const asked = { who, method, rest: path.slice(route.path.length), query, headers, body };
      return this.handle(route, asked, clientOf(who, request.socket), reserve);
    }
    const isExcluded = Buffer.from(query.get('exclude') ?? []).toString() === 'migrations';
    if (query.size > Number(isExcluded)) {
      return malformed(`${path} supports no query but exclude=migrations`);
    }
    this.unreadiness ??= options.unreadiness().finally(() => (this.unreadiness = null));
    const reason = (await this.unreadiness) ?? (isExcluded ? null : options.migrations?.()) ?? null;
    return reason === null ? jsonReply(200, { ready: true }) : notReady('notReady', reason);
  }

  /** A narrow role counts as an ordinary one on its own paths, and as none on all others. */
  private identityAt(path: string, client: Credential | null): Identity | null {
    if (client?.role === 'metrics' && path === '/metrics') return { ...client, role: 'read' };
    if (client?.role === 'routes' && this.options.onRequest !== undefined && !this.isOwn(path)) {
      return { ...client, role: 'write' };
    }
    return asIdentity(client);
  }

  private async handle(
    route: Route,
    request: RouteRequest,
    client: string,
    reserve: Reserve,
  ): Promise<Reply> {
    const bytes = requestOverheadBytes + request.body.length;
    if (this.admission.take(client, bytes) !== null) return overloaded('too many requests at once');
    const reply = await route.handle(request).finally(() => this.admission.release(client, bytes));
    const length = reply.body?.length ?? 0;
    // "Overloaded" means that nothing was done, so it must not replace "done" or "unknown".
    const mayHaveChanged = reply.hasChanged === true || reply.status === unknownStatus;
    const isKept = length === 0 || reserve(length) || mayHaveChanged;
    return isKept ? reply : overloaded('too many bytes of requests and replies at once');
  }

  private routeOf(path: string): Route | undefined {
    return this.options.routes?.find((route) =>
      route.path.endsWith('/') ? path.startsWith(route.path) : path === route.path,
    );
  }

  private isOwn(path: string): boolean {
    const isRoute = this.routeOf(path) !== undefined;
    return isRoute || nodePaths.includes(path) || path.startsWith(dashboard);
  }

  /** A file of the dashboard. */
  private fileOf(path: string): Reply | null {
    const name = path.startsWith(dashboard) ? path.slice(dashboard.length - 1) : path;
    if (name === '/cluster.json') return clusterFile(this.options.status().members);
    return pageFile(name);
  }

  private get paths(): string {
    const routes = (this.options.routes ?? []).map(({ path }) => path.replace(/\/$/, '/…'));
    return `${[...routes, ...nodePaths].join(', ')}, and the dashboard at ${dashboard}`;
  }
}

/** Kubernetes and etcd use the names that end with z. */
const healthPaths: readonly string[] = ['/livez', '/readyz', '/health', '/ready'];
const nodePaths: readonly string[] = [...healthPaths, '/status', '/metrics'];

const dashboard = '/dashboard/';

function replyToClientError(code: string | undefined): Reply {
  if (code === 'HPE_HEADER_OVERFLOW') {
    return errorReply(431, 'tooLarge', 'the headers have more than 16 KiB');
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    return errorReply(408, 'late', 'the request was not complete in time');
  }
  if (code === 'HPE_INVALID_URL') {
    return malformed('characters other than ASCII must be percent-encoded in the path');
  }
  return malformed('this is not an HTTP request');
}
