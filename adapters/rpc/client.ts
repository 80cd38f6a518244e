/**
 * A client of a cluster, for web pages and Node. It sends all requests over one connection. Any
 * node works, because followers forward requests to the leader; with a `leaderQuery` the client
 * looks for the leader and switches to it, which saves the detour.
 */
import { ConnectionLost, errorMessage } from '../errors.js';
import { backoffMs } from '../network/network.js';
import type { ClientConnection, WebSocketClass } from './connection.js';
import { socketConnection, clientUrl, socketClass } from './connection.js';
import type { HistoryCheck } from './followed-history.js';
import { FollowedHistory } from './followed-history.js';
import type { LeaderQuery } from './leader-search.js';
import { LeaderSearch } from './leader-search.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { isCertain, isFailure } from './protocol.js';
import type { Observable, Subscription } from 'rxjs';
import { Subject, firstValueFrom, ignoreElements, map, NEVER, race, take, tap, timer } from 'rxjs';

export interface RpcClientOptions extends DialOptions {
  /** Time limit of a request, including all retries, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /**
   * The delay before a retry, after each node has failed once. It doubles with each further
   * failure, from `minimum` to `maximum`, and is then shortened by a random factor between 0.5 and
   * 1. Default 50 to 1,000.
   */
  readonly reconnectDelayMs?: { readonly minimum: number; readonly maximum: number };
  /** Maximum number of pending requests; more are refused. Default 1,024. */
  readonly maxPending?: number;
  /** Maximum bytes of unsent requests; more are refused. Default 16 MiB. */
  readonly maxBufferedBytes?: number;
  /** Returns a number from 0 to below 1. Default `Math.random`. */
  readonly random?: () => number;
}

export interface RpcClient<Request, Answer extends Typed> {
  /**
   * Never rejects. If a request was certainly not done, retries it on the next node until the
   * timeout. A request that may have been done is retried only if it is repeatable.
   */
  ask(request: Request): Promise<Answer | Failure>;
  /** Ends all pending requests. An open client keeps a Node process alive. */
  close(): void;
}

/**
 * `leaderQuery`: how to ask a node for the leader. Default: the client does not look for it. Throws
 * a TypeError if an address is invalid or there is no WebSocket.
 */
export function rpcClient<Request, Answer extends Typed>(
  urls: readonly string[],
  protocol: Protocol<Request, Answer>,
  options: RpcClientOptions = {},
  leaderQuery: LeaderQuery<Request, Answer> | null = null,
): RpcClient<Request, Answer> {
  if (urls.length === 0) throw new TypeError('no urls: give at least one node');
  for (const url of urls) clientUrl(url);
  socketClass(options.webSocket);
  return new RetryingClient(urls, protocol, options, leaderQuery);
}

class RetryingClient<Request, Answer extends Typed> implements RpcClient<Request, Answer> {
  private current: ManagedConnection<Request, Answer> | null = null;
  /** Former connections, which still wait for answers. They get no new requests. */
  private readonly draining = new Set<ManagedConnection<Request, Answer>>();
  private readonly search: LeaderSearch<Request, Answer> | null;
  private readonly closed$ = new Subject<void>();
  private isClosed = false;
  private urlIndex = 0;
  private underway = 0;
  /** How often another history has replaced the one of this client. */
  private replacements = 0;
  private readonly history = new FollowedHistory(() => (this.replacements += 1));

  constructor(
    private readonly urls: readonly string[],
    private readonly protocol: Protocol<Request, Answer>,
    private readonly options: RpcClientOptions,
    leaderQuery: LeaderQuery<Request, Answer> | null,
  ) {
    const open = (url: string): ManagedConnection<Request, Answer> => this.dial(url);
    this.search = leaderQuery === null ? null : new LeaderSearch(urls, leaderQuery, open);
  }

  async ask(request: Request): Promise<Answer | Failure> {
    const { maxPending = 1024 } = this.options;
    const fault = this.protocol.validate(request);
    if (fault !== null) return { type: 'refused', reason: 'tooLarge', text: fault };
    if (this.underway >= maxPending) return overloaded(`${maxPending} requests of this client`);
    this.underway += 1;
    try {
      return await this.askWithRetries(request);
    } finally {
      this.underway -= 1;
    }
  }

  close(): void {
    this.isClosed = true;
    this.closed$.next();
    this.search?.close();
    this.current?.subscription.unsubscribe();
    this.current = null;
    for (const target of this.draining) target.subscription.unsubscribe();
    this.draining.clear();
  }

  private async askWithRetries(request: Request): Promise<Answer | Failure> {
    const { timeoutMs = 10_000 } = this.options;
    const deadline = performance.now() + timeoutMs;
    const isRepeatable = this.protocol.isRepeatable(request);
    /** The first try that may have been done. */
    let unknownOutcome: Failure | null = null;
    let { replacements } = this;
    let lastFailure = 'the client is closed';
    for (let tries = 0; !this.isClosed; tries += 1) {
      if (unknownOutcome !== null && replacements !== this.replacements) return replacedMeanwhile;
      replacements = this.replacements;
      const asked = this.urlIndex;
      const answer = await this.attempt(request, deadline);
      if (typeof answer === 'string') {
        lastFailure = answer;
      } else if (answer.type === 'unknown' && isFailure(answer)) {
        if (!isRepeatable) return answer;
        if (!this.protocol.isRead(request)) unknownOutcome ??= answer;
        lastFailure = answer.text;
      } else {
        return isCertain(answer) ? answer : (unknownOutcome ?? answer);
      }
      const remainingMs = deadline - performance.now();
      // A timer can fire within the last millisecond: too late for another node.
      if (remainingMs < 1 || this.isClosed) break;
      // Try each node once before the first delay.
      const others = this.urlIndex === asked ? 0 : this.urls.length - 1;
      if (tries >= others) await this.delayRetry(tries - others, remainingMs, tries === 0);
    }
    return unknownOutcome ?? { type: 'refused', reason: 'unreachable', text: lastFailure };
  }

  /** Resolves with a text if the request was certainly not done: the reason. */
  private async attempt(request: Request, deadline: number): Promise<Answer | Failure | string> {
    const target = (this.current ??= this.open());
    target.underway += 1;
    try {
      return await this.attemptOn(target, request, deadline);
    } finally {
      target.underway -= 1;
      if (target.underway === 0 && this.draining.delete(target)) target.subscription.unsubscribe();
    }
  }

  private async attemptOn(
    target: ManagedConnection<Request, Answer>,
    request: Request,
    deadline: number,
  ): Promise<Answer | Failure | string> {
    const remaining$ = timer(Math.max(0, deadline - performance.now()));
    const timeout$ = remaining$.pipe(map(() => `${target.url}: no connection in time`));
    const connection = await firstValueFrom(race(target.opened, timeout$));
    if (typeof connection === 'string') {
      this.retire(target);
      return connection;
    }
    if (!connection.isOpen) {
      // The connection was lost while no request was pending.
      this.retire(target);
      return `${target.url}: the connection was lost`;
    }
    if (this.search?.isDue === true && target === this.current) void this.switchToLeader(target);
    const { maxBufferedBytes = 16 << 20 } = this.options;
    if (connection.bufferedAmount > maxBufferedBytes)
      return overloaded(`${maxBufferedBytes} bytes that wait to be sent`);
    const unknown = (text: string): Failure => ({ type: 'unknown', text });
    const answer$ = race(
      connection.answers(request),
      timer(Math.max(0, deadline - performance.now())).pipe(
        // The node may hang: send further requests to the next one.
        tap(() => this.retire(target)),
        map(() => unknown('no answer in time')),
      ),
      this.closed$.pipe(map(() => unknown('the client was closed'))),
    );
    try {
      const answer = await firstValueFrom(answer$);
      if (!isFailure(answer) || answer.type === 'unknown') return answer;
      if (answer.reason !== 'noLeader' && answer.reason !== 'notLeader') return answer;
      // Another node may know the leader.
      this.retire(target);
      return answer.text;
    } catch (error) {
      this.retire(target);
      const wasSent = !(error instanceof ConnectionLost) || error.wasSent;
      return wasSent ? unknown(errorMessage(error)) : errorMessage(error);
    }
  }

  private open(): ManagedConnection<Request, Answer> {
    this.search?.searchSoon();
    return this.dial(this.urls[this.urlIndex % this.urls.length] ?? '');
  }

  private dial(url: string): ManagedConnection<Request, Answer> {
    const { timeoutMs = 10_000, connectTimeoutMs = 3000 } = this.options;
    const limitMs = Math.min(timeoutMs, connectTimeoutMs);
    // A search for the leader must not change the history of the connection in use.
    const history = this.history.check(url, (): boolean => this.current === target);
    const target = dial(
      url,
      this.protocol,
      { ...this.options, connectTimeoutMs: limitMs },
      history,
    );
    return target;
  }

  /** Sends further requests to the next node. Closes the connection after its last answer. */
  private retire(target: ManagedConnection<Request, Answer>): void {
    if (this.current !== target) return;
    this.current = null;
    this.urlIndex += 1;
    this.draining.add(target);
  }

  /** Requests use the old connection until the new one is open. */
  private async switchToLeader(target: ManagedConnection<Request, Answer>): Promise<void> {
    const better = (await this.search?.find(target)) ?? null;
    if (better === null) return;
    if (this.isClosed || this.current !== target) return better.subscription.unsubscribe();
    this.current = better;
    this.urlIndex = this.urls.indexOf(better.url);
    if (target.underway === 0) target.subscription.unsubscribe();
    else this.draining.add(target);
  }

  private async delayRetry(
    tries: number,
    remainingMs: number,
    retryOnClose: boolean,
  ): Promise<void> {
    const { reconnectDelayMs = { minimum: 50, maximum: 1000 }, random = Math.random } =
      this.options;
    const delayMs = backoffMs(tries + 1, { reconnectDelayMs, random });
    // A node that stops answers `unknown`, and then closes the connection.
    const lost$ = retryOnClose && this.current !== null ? this.current.closed$ : NEVER;
    await firstValueFrom(race(timer(Math.min(remainingMs, delayMs)), lost$, this.closed$), {
      defaultValue: null,
    });
  }
}

/** The new history may lack the request id, so a repetition could apply the command twice. */
const replacedMeanwhile: Failure = {
  type: 'unknown',
  text: 'the cluster has another history since the request was sent: read the state',
};

function overloaded(what: string): Failure {
  return { type: 'refused', reason: 'overloaded', text: `limit reached: ${what}` };
}

export interface DialOptions {
  /** Name of the cluster. Nodes of another cluster refuse the connection. Default: any cluster. */
  readonly cluster?: string;
  /** Default: the global `WebSocket`. On Node 20 pass the one of `ws`. */
  readonly webSocket?: WebSocketClass;
  /** Time limit for opening a connection. Default 3,000. */
  readonly connectTimeoutMs?: number;
}

export interface ManagedConnection<Request, Answer extends Typed> {
  readonly url: string;
  /** Never rejects: resolves with a text if the connection failed. */
  readonly opened: Promise<ClientConnection<Request, Answer> | string>;
  /** Unsubscribing closes the connection. */
  readonly subscription: Subscription;
  /** Completes when the connection has ended. */
  readonly closed$: Observable<never>;
  /** The number of pending requests. */
  underway: number;
}

export function dial<Request, Answer extends Typed>(
  url: string,
  protocol: Protocol<Request, Answer>,
  { cluster, webSocket, connectTimeoutMs = 3000 }: DialOptions,
  history?: HistoryCheck,
): ManagedConnection<Request, Answer> {
  const socketOptions = {
    ...(cluster !== undefined && { cluster }),
    ...(webSocket && { webSocket }),
    history,
  };
  const open$ = new Subject<ClientConnection<Request, Answer> | string>();
  const timeout$ = timer(connectTimeoutMs).pipe(map(() => `${url}: no connection in time`));
  const opened = firstValueFrom(race(open$, timeout$).pipe(take(1)), {
    defaultValue: `${url}: closed`,
  });
  const subscription = socketConnection(url, protocol, socketOptions).subscribe({
    next: (connection) => open$.next(connection),
    error: (error: unknown) => open$.next(errorMessage(error)),
  });
  subscription.add(() => open$.complete());
  return { url, opened, subscription, closed$: open$.pipe(ignoreElements()), underway: 0 };
}
