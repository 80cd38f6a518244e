/** Serves pages on a path of the app's own HTTP server. */
import type { IncomingMessage, Server } from 'node:http';
import { Server as NetServer } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Observable } from 'rxjs';
import {
  defer,
  finalize,
  fromEvent,
  map,
  merge,
  noop,
  of,
  Subject,
  Subscription,
  tap,
  switchMap,
  takeUntil,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import { WebSocketServer } from 'ws';
import { ConfigError } from '../../../../lib/index.js';
import { claimPath, reject } from '../../../network/websocket/internal.js';
import { validateAllowedOrigin } from '../../../node/server/internal.js';
import { toJson } from '../../../codec/internal.js';
import { closeCodes } from '../wire/frames.js';
import type { LoginEvent } from './live-login.js';
import { liveLogin, runPacer } from './live-login.js';
import type { Handshake } from './login-run.js';
import { LoginRun, runsOfRequests, withinRun } from './login-run.js';
import type { Sessions } from './sessions.js';
import { SocketPeer } from './socket.js';
import { rarely } from './warnings.js';
import { pageTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { callerOf } from '../model/users.js';

type Nobody = null | undefined | false;

export interface AttachOptions<User> {
  /** Default `/live`. */
  readonly path?: string;
  /**
   * Returns the user of a new connection, or null to refuse it. It may take 10 seconds. It runs
   * again when a record changes that it has read with `node.read` or a query.
   */
  readonly authenticate: (request: IncomingMessage) => User | Nobody | Promise<User | Nobody>;
  /** Pages of these origins may connect, too: `https://shop.example`. Default: only the own. */
  readonly origins?: readonly string[];
}

const ifLate =
  `authenticate took more than ${pageTimes.handshakeMs} ms, so a renewed cookie has missed the ` +
  'handshake: make it faster, or users are logged out when their old cookie expires';

/** Throws a ConfigError. */
export function attach(
  sessions: Sessions,
  server: Server,
  options: AttachOptions<unknown>,
): Subscription {
  validate(server, options);
  const { path = '/live', origins = [] } = options;
  const { scheduler, runtime } = sessions;
  const { limits, report, warnOnce } = runtime;
  const warn = rarely(runtime.warn, scheduler);
  const maxPayload = Math.min(limits.frameBytes, 2 ** 30);
  const sockets = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload });
  const handshakes = new WeakMap<IncomingMessage, Handshake>();
  sockets.on('headers', (headers, request) => {
    const { cookies, check } = handshakes.get(request) as Handshake;
    if (!check.hasChanged) headers.push(...cookies.map((cookie) => `Set-Cookie: ${cookie}`));
    check.watching.unsubscribe();
  });
  const mayRun$ = runPacer(scheduler);
  const closing$ = new Subject<void>();
  const onUpgrade = (request: IncomingMessage, stream: Duplex, head: Buffer): void => {
    if (!isAllowedOrigin(request, origins)) {
      warn(String(request.headers.origin), () => originWarning(request));
      return reject(stream, '403 Forbidden: a page of another origin needs the option origins');
    }
    let accepted: SocketPeer | undefined;
    const used$ = new Subject<void>();
    const handshake: Handshake = { cookies: [], check: new LoginRun('check') };
    handshakes.set(request, handshake);
    stream.once('close', () => handshake.check.watching.unsubscribe());
    // A page can read the code of a closed socket, but not the status of a refused one.
    const accept = (use: (peer: SocketPeer) => void): void => {
      if (accepted) return use(accepted);
      sockets.handleUpgrade(request, stream, head, (socket) => {
        const peer = (accepted = new SocketPeer(socket, stream, sessions));
        peer.used$.subscribe(used$);
        closing$
          .pipe(takeUntil(fromEvent(stream, 'close')))
          .subscribe(() => peer.close(closeCodes.tryAgain, 'this node stops'));
        use(peer);
      });
    };
    const fail = (error: unknown): void => {
      report(error, 'authenticate', { kind: 'authenticate' });
      accept((peer) => peer.close(closeCodes.tryAgain, 'the server failed to check the login'));
    };
    const onRun = (run: LoginRun): void => {
      if (accepted && run.handshake?.cookies.length) warnOnce('late cookie', ifLate);
    };
    const onEvent = (event: LoginEvent): void => {
      early.unsubscribe();
      accept((peer) => {
        if (event.type === 'valid') peer.serve(event.caller);
        else if (event.type === 'passed') peer.pass(event.caller);
        else if (event.type === 'held') peer.hold();
        else peer.close(event.code, event.reason);
      });
    };
    const refused$ = closing$.pipe(
      tap(() => accepted ?? reject(stream, '503 Service Unavailable: this node stops')),
    );
    const early = timer(pageTimes.handshakeMs, scheduler).subscribe(() => accept(noop));
    const late$ = throwError(() => new Error(`it took more than ${pageTimes.authenticationMs} ms`));
    const authenticate = (run: LoginRun): Observable<Caller | null> => {
      if (run.purpose === 'connect') run.handshake = handshake;
      return authenticated(sessions, request, options, run).pipe(
        timeout({ first: pageTimes.authenticationMs, with: () => late$, scheduler }),
        tap(() => onRun(run)),
      );
    };
    liveLogin({ authenticate, used$, mayRun$, scheduler, warnOnce, now: () => Date.now() })
      .pipe(
        finalize(() => early.unsubscribe()),
        takeUntil(merge(refused$, fromEvent(stream, 'error'), fromEvent(stream, 'close'))),
      )
      .subscribe({ next: onEvent, error: fail });
  };
  const release = claimPath(server, path, onUpgrade);
  if (release === null)
    throw new ConfigError('path', `${path} is attached already: choose another`);
  const attached = new Subscription(release);
  attached.add(() => closing$.next());
  attached.add(beforeClose(server, () => closing$.next()));
  attached.add(sessions.ended$.subscribe(() => attached.unsubscribe()));
  return attached;
}

/** `close` waits for all WebSockets, and no event says that it was called. Returns its undoing. */
function beforeClose(server: Server, onClosing: () => void): () => void {
  const close = server.close.bind(server);
  const closing: typeof close = (callback) => {
    onClosing();
    return close(callback);
  };
  server.close = closing;
  return () => {
    if (server.close === closing) server.close = close;
  };
}

/** Asks again if the user was disconnected meanwhile: the answer may be from before a logout. */
function authenticated(
  sessions: Sessions,
  request: IncomingMessage,
  options: AttachOptions<unknown>,
  run: LoginRun,
): Observable<Caller | null> {
  const work = async (): Promise<unknown> => {
    run.isRunning = true;
    try {
      const user = await options.authenticate(request);
      // A command that it has not awaited may change what it has read, too.
      await Promise.all(run.commands);
      return user;
    } finally {
      // Work that it has started keeps its scope, and must be able to store again.
      run.isRunning = false;
    }
  };
  runsOfRequests.set(request, run);
  const disconnected = new Set<string>();
  const watching = sessions.disconnected$.subscribe((id) => disconnected.add(id));
  return defer(() => withinRun(run, work)).pipe(
    map((user) => (user || user === 0 ? callerOf(sessions.runtime.app, user, false) : null)),
    switchMap((caller) =>
      caller && disconnected.has(caller.id)
        ? authenticated(sessions, request, options, run)
        : of(caller),
    ),
    finalize(() => watching.unsubscribe()),
  );
}

/** Programs send no origin. A page can't set the headers of a proxy on a WebSocket. */
function isAllowedOrigin(
  { headers, socket }: IncomingMessage,
  origins: readonly string[],
): boolean {
  const { origin, host, 'x-forwarded-host': forwarded = '' } = headers;
  if (origin === undefined || origins.includes(origin)) return true;
  const isSecure = 'encrypted' in socket || headers['x-forwarded-proto'] === 'https';
  const hosts = [host ?? '', ...String(forwarded).split(/\s*,\s*/, 1)];
  return hosts
    .flatMap((each) => [`https://${each}`, ...(isSecure ? [] : [`http://${each}`])])
    .some((own) => URL.canParse(own) && new URL(own).origin === origin);
}

function originWarning({ headers }: IncomingMessage): string {
  const [origin, host] = [headers.origin, headers['x-forwarded-host'] ?? headers.host].map((text) =>
    toJson(String(text).slice(0, 100)),
  );
  return (
    `refused a page of the origin ${origin} on the host ${host}. If the page is yours, add its ` +
    'origin to the option origins of attach, or let your proxy pass the Host with its port'
  );
}

function validate(server: unknown, options: Partial<AttachOptions<unknown>> = {}): void {
  if (!(server instanceof NetServer)) {
    const text = 'give the HTTP server: what app.listen() of Express returns, or fastify.server';
    throw new ConfigError('server', text);
  }
  if (typeof options.authenticate !== 'function') {
    throw new ConfigError('authenticate', 'give a function that returns the user of a request');
  }
  if (!/^\/[^?#\s]*$/.test(options.path ?? '/'))
    throw new ConfigError('path', 'write it as in /live');
  if (!Array.isArray(options.origins ?? [])) throw new ConfigError('origins', 'give a list');
  const fault = options.origins?.map(validateAllowedOrigin).find(Boolean);
  if (fault) throw new ConfigError('origins', fault);
}
