/** Connects a page to its app. */
import { BehaviorSubject, defer, EMPTY, noop } from 'rxjs';
import { currentScheduler } from '../../../clock/internal.js';
import type { App } from '../model/define.js';
import type { PageCalls } from './api.js';
import type { AppClient } from './client.js';
import { apiOf } from './api.js';
import { Client } from './client.js';
import type { UrlFunction } from './dial.js';
import { dialFunction, dialUrls, socketUrls, urlError } from './dial.js';
import { Screen } from './screen.js';

export { AppError, Refused } from '../wire/errors.js';
export type { InputIssue } from '../wire/errors.js';
export type { ClientFrame, ServerFrame } from '../wire/frames.js';
export type { Api } from './api.js';
export type { AppClient, ConnectionStatus } from './client.js';
export type { UrlFunction } from './dial.js';
export type { OptimisticView } from './optimistic.js';
export { optimistic } from './optimistic.js';
export type { Paged, PagedOptions, PagedState } from './paged.js';
export { paged } from './paged.js';
export type { Preloaded } from './preload.js';
export { preload } from './preload.js';
export { withRefusals } from './refusals.js';

export interface ConnectOptions {
  /**
   * How long the client repeats a command before it fails with `rxraft/unavailable`. Up to half an
   * hour. Default 30,000.
   */
  readonly timeoutMs?: number;
  /**
   * The class of the socket. Default: the global `WebSocket`. To send a cookie from Node, pass a
   * subclass of the `WebSocket` of the package `ws` whose constructor calls
   * `super(url, { headers: { cookie } })`.
   */
  readonly webSocket?: new (url: string) => unknown;
}

/** The nodes keep a request id for at least twice as long. */
const maxTimeoutMs = 1_800_000;

/**
 * Connects a page to an app, and returns the app's commands and queries. After a lost connection,
 * the client reconnects, subscribes again, and repeats its pending commands, which are applied only
 * once. Throws a TypeError for invalid options.
 *
 * `url` is the path that the server has given to `attach`, a whole URL, or the URLs of several
 * nodes, which the client tries in turn. It may also be a function that returns the URL for each
 * connection, for example with a fresh token.
 *
 * To connect from Node, pass a whole URL. Outside of a browser, a path gives a client that stays
 * idle, so a server render can import the module that calls `connect`.
 *
 * @example
 * ```ts
 * import { connect } from 'rxraft/app/client';
 * import type { App, Procedure } from 'rxraft/app';
 *
 * // In your page: import type { seats } from './seats.js';
 * declare const seats: App<App['user'], App['tables'], {
 *   hold: Procedure<'command', true, [id: string], void>;
 *   mine: Procedure<'query', true, [], string[]>;
 * }>;
 *
 * const api = connect<typeof seats>('/live');
 * api.query.mine().subscribe((ids) => console.log(ids));
 * await api.command.hold('A1');
 * ```
 */
export function connect<A extends App>(
  url: string | readonly string[] | UrlFunction,
  options: ConnectOptions = {},
): AppClient<A> {
  const { timeoutMs = 30_000, webSocket = globalThis.WebSocket } = options;
  if (!globalThis.location && String(url)[0] === '/') return idleClient();
  const dial =
    typeof url === 'function' ? dialFunction(url, webSocket) : dialUrls(socketUrls(url), webSocket);
  if (typeof webSocket !== 'function') {
    throw new TypeError('webSocket must be a class');
  }
  if (!(timeoutMs > 0 && timeoutMs <= maxTimeoutMs)) {
    throw new TypeError(`timeoutMs must be from 1 to ${maxTimeoutMs}`);
  }
  const client = new Client({
    dial,
    timeoutMs,
    scheduler: currentScheduler(),
    now: () => Date.now(),
    random: Math.random,
  });
  return {
    ...apiOf<A, true>(client),
    status$: client.status$.asObservable(),
    close: () => client.close(),
  };
}

function idleClient<A extends App>(): AppClient<A> {
  const calls: PageCalls = {
    screen: new Screen(),
    watch: () => EMPTY,
    // Not EMPTY itself, which is never collected, and so would keep its inputs in `stableQuery`.
    query: () => defer(() => EMPTY),
    command: (_, __, onShown) => {
      onShown?.();
      return Promise.reject(urlError('a path'));
    },
  };
  const status$ = new BehaviorSubject({ type: 'connecting' } as const);
  return { ...apiOf<A, true>(calls), status$, close: noop };
}
