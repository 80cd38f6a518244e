/**
 * The client of a cluster, for web pages, Node and the command line. It sends all requests over one
 * connection. Any node works, because followers forward requests, but it prefers the leader.
 */
import { Subscription } from 'rxjs';
import { currentScheduler } from '../../clock/internal.js';
import { ConnectionLost } from '../../errors.js';
import { backoffMs } from '../../network/internal.js';
import type { ConnectionOptions, Dialer, WebSocketClass } from './connection.js';
import { SocketConnection } from './connection.js';
import { FollowedHistory } from './followed-history.js';
import type { Found, LeaderQuery } from './leader-search.js';
import { searchLeader } from './leader-search.js';
import type { Failure, Protocol, Typed } from './protocol.js';
import { outcomeOfRead } from './protocol.js';
import type { Retried } from './retry.js';
import { finalAnswer, lostOutcome, unreachable } from './retry.js';

export interface DialOptions {
  /** Name of the cluster. Nodes of another cluster refuse the connection. Default: any cluster. */
  readonly cluster?: string;
  /** Default: the global `WebSocket`. That of `ws` also shows why a node refuses a client. */
  readonly webSocket?: WebSocketClass;
  /** Time limit for opening a connection. Default 3,000. */
  readonly connectTimeoutMs?: number;
}

export interface RpcClientOptions extends DialOptions {
  /** Time limit of a request, with all waiting and retries, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /**
   * The delay before a retry, after each node has failed once. It doubles with each further
   * failure, from `minimum` to `maximum`, and is then shortened by a random factor between 0.5 and
   * 1. Default 50 to 1,000.
   */
  readonly reconnectDelayMs?: { readonly minimum: number; readonly maximum: number };
  /** Maximum number of requests under way; more wait for room. Default 1,024. */
  readonly maxPending?: number;
  /** Maximum bytes of the requests under way; more wait for room. Default 16 MiB. */
  readonly maxBufferedBytes?: number;
  /** Returns a number from 0 to below 1. Default `Math.random`. */
  readonly random?: () => number;
}

export interface ClientSettings extends RpcClientOptions, Pick<ConnectionOptions, 'pingMs'> {
  readonly dialer: Dialer;
  /** Gives up when each node has failed once. Default false: tries until the timeout. */
  readonly isOneRound?: boolean;
  /** Replaces `connectTimeoutMs` once that has run out as often as a minority can be hung. */
  readonly distantConnectMs?: number;
}

/** A pending request. */
interface Call<Request, Answer extends Typed> extends Retried<Request> {
  readonly resolve: (answer: Answer | Failure) => void;
  readonly startedAt: number;
  /** The connection of the running attempt, and the id there. Null between two attempts. */
  connection: SocketConnection<Request, Answer> | null;
  id: number;
  /** The client's count at the last attempt. */
  replacements: number;
  /** Null until an attempt fails. */
  retries: Retries | null;
}

interface Retries {
  count: number;
  /** The last failure of each node. */
  readonly causes: Map<string, { readonly text: string; readonly isDenied: boolean }>;
  /** It has left a silent node. The link may just be slow, so the next node gets all the time. */
  isPatient: boolean;
  timer?: Subscription;
}

/** Lasts until the former connection has answered its writes or is silent, and then `delayMs`. */
interface WritePause<Request, Answer extends Typed> {
  cause: string;
  timer: Subscription;
  delayMs: number;
  readonly awaited: Set<Call<Request, Answer>>;
}

/** After this time without an answer, writes no longer wait for those at the former node. */
const formerNodeMs = 2000;

/** One timer serves all requests. It fires at the next deadline, and at least this often. */
const tickMs = 250;

/** Delay between two searches. It doubles while the leader is not found, but answers arrive. */
const searchDelayMs = { minimum: 1000, maximum: 30_000 };

export class RpcClient<Request, Answer extends Typed> {
  private readonly urls: readonly string[];
  readonly timeoutMs: number;
  /** In the order of their calls. */
  private calls = new Set<Call<Request, Answer>>();
  private current: SocketConnection<Request, Answer> | null = null;
  /** Former connections, which still wait for answers. They get no new requests. */
  private readonly draining = new Set<SocketConnection<Request, Answer>>();
  readonly scheduler = currentScheduler();
  private connectTimeouts = 0;
  private urlIndex = 0;
  private timer: Subscription | undefined;
  private search = Subscription.EMPTY;
  private searchedAt = -Infinity;
  private searchDelayMs = 0;
  private isClosed = false;
  private history = new FollowedHistory();
  /** While an earlier write waits, later ones must not overtake it. */
  private writePause: WritePause<Request, Answer> | null = null;

  constructor(
    urls: readonly string[],
    private readonly protocol: Protocol<Request, Answer>,
    private readonly leaderQuery: LeaderQuery<Request, Answer>,
    private readonly settings: ClientSettings,
  ) {
    this.urls = [...new Set(urls)];
    this.timeoutMs = settings.timeoutMs ?? 10_000;
  }

  get isIdle(): boolean {
    return this.calls.size === 0;
  }

  get currentHistory(): string | null {
    return this.history.current;
  }

  /** Shares the history of another client, and dials its node first. */
  follow(other: RpcClient<Request, Answer>): this {
    this.history = other.history;
    if (this.current === null && this.isIdle) this.urlIndex = other.urlIndex;
    return this;
  }

  /**
   * Tries one node after the other, as `finalAnswer` decides. The caller limits the number of
   * requests: see `RequestQueue`.
   */
  send(request: Request, startedAt: number, resolve: (answer: Answer | Failure) => void): void {
    if (this.isClosed) return resolve(unreachable('the client is closed'));
    const call: Call<Request, Answer> = {
      request,
      resolve,
      startedAt,
      unknownOutcome: null,
      connection: null,
      id: 0,
      replacements: this.history.replacements,
      retries: null,
    };
    this.calls.add(call);
    this.timer ??= this.scheduler.schedule(() => this.onTick(), Math.min(tickMs, this.timeoutMs));
    this.attempt(call);
  }

  /** Ends all pending requests. An open client keeps a Node process alive. */
  close(): void {
    this.isClosed = true;
    this.timer?.unsubscribe();
    this.search.unsubscribe();
    for (const call of this.calls) this.abort(call, 'the client was closed');
    for (const connection of [this.current, ...this.draining]) connection?.close();
  }

  private attempt(call: Call<Request, Answer>): void {
    if (call.replacements !== this.history.replacements) {
      if (call.unknownOutcome !== null) return this.settle(call, replacedMeanwhile);
      call.replacements = this.history.replacements;
      call.retries?.causes.clear();
    }
    if (this.writePause !== null && this.isWrite(call)) return;
    const connection = (this.current ??= this.dial(this.urls[this.urlIndex] ?? ''));
    const { requests } = connection;
    call.connection = connection;
    call.id = requests.enqueue(call.request, (received, id) => {
      requests.cancel(id);
      call.connection = null;
      const outcome = received instanceof ConnectionLost ? lostOutcome(received) : received;
      const answer = finalAnswer(
        this.protocol,
        call,
        this.isWrite(call) ? outcome : outcomeOfRead(outcome),
      );
      if (answer === null) this.retry(call, connection, outcome as Failure);
      else this.settle(call, answer);
    });
  }

  private retry(
    call: Call<Request, Answer>,
    failed: SocketConnection<Request, Answer>,
    { text }: Failure,
  ): void {
    const { reconnectDelayMs = { minimum: 50, maximum: 1000 }, random = Math.random } =
      this.settings;
    const retries: Retries = (call.retries ??= { count: 0, causes: new Map(), isPatient: false });
    retries.count += 1;
    retries.isPatient ||= failed.ending === 'silent' && !failed.requests.isHeld;
    retries.causes.set(failed.address, { text, isDenied: failed.ending === 'denied' });
    this.leave(failed);
    const causes = [...retries.causes.values()];
    if (causes.length === this.urls.length && call.replacements === this.history.replacements) {
      // One denial is not final: each node has its own tokens.
      const isFinal = this.settings.isOneRound === true || causes.every((each) => each.isDenied);
      if (isFinal) return this.giveUp(call);
    }
    // Try each node once before the first delay.
    const failures = retries.count - this.urls.length + 1;
    const delayMs = (): number =>
      failures < 1 ? 0 : backoffMs(failures, { reconnectDelayMs, random });
    if (this.isWrite(call)) {
      const pause = (this.writePause ??= this.pauseFor([call], text));
      pause.cause = text;
      pause.delayMs ||= delayMs();
      this.onWriteEnded(call);
    } else if (failures < 1) this.attempt(call);
    else retries.timer = this.scheduler.schedule(() => this.attempt(call), delayMs());
  }

  private isWrite({ request }: Call<Request, Answer>): boolean {
    return !this.protocol.isRead(request);
  }

  private onWriteEnded(call: Call<Request, Answer>): void {
    const pause = this.writePause;
    if (this.isIdle) return this.resumeWrites();
    if (!pause?.awaited.delete(call)) return;
    const delayMs = pause.awaited.size > 0 ? formerNodeMs : pause.delayMs;
    if (delayMs === 0) return this.resumeWrites();
    pause.timer.unsubscribe();
    pause.timer = this.resumeWritesIn(delayMs);
  }

  private resumeWritesIn(delayMs: number): Subscription {
    return this.scheduler.schedule(() => this.resumeWrites(), delayMs);
  }

  private resumeWrites(): void {
    this.writePause?.timer.unsubscribe();
    this.writePause = null;
    if (this.isClosed) return;
    for (const call of this.calls) {
      if (call.connection === null && this.isWrite(call)) this.attempt(call);
    }
  }

  /** Ends a request during an attempt, or between two. */
  private abort(call: Call<Request, Answer>, cause: string): void {
    const { connection } = call;
    if (connection === null) {
      if (call.retries !== null) return this.giveUp(call);
      return this.giveUp(call, this.isClosed ? cause : (this.writePause?.cause ?? cause));
    }
    const lost = new ConnectionLost(connection.address, cause, connection.requests.cancel(call.id));
    const answer = finalAnswer(this.protocol, call, lostOutcome(lost));
    // The node may hang, and a renewal must not wait for the other writes there.
    this.leave(connection, false);
    if (answer === null) this.giveUp(call, lost.message);
    else this.settle(call, answer);
  }

  private giveUp(call: Call<Request, Answer>, ...last: readonly string[]): void {
    const causes = Array.from(call.retries?.causes.values() ?? [], ({ text }) => text);
    const text = [...new Set([...causes, ...last])].join('; ');
    this.settle(call, call.unknownOutcome ?? unreachable(text));
  }

  private settle(call: Call<Request, Answer>, answer: Answer | Failure): void {
    call.retries?.timer?.unsubscribe();
    this.calls.delete(call);
    // See `RequestManager.cancel`.
    if (this.calls.size === 0) this.calls = new Set();
    call.resolve(answer);
    if (this.writePause !== null) this.onWriteEnded(call);
  }

  private onTick(): void {
    const now = this.scheduler.now();
    for (const call of this.calls) {
      if (now - call.startedAt < this.timeoutMs) continue;
      const isOpening = call.connection?.requests.isHeld === true;
      this.abort(call, isOpening ? 'no connection in time' : 'no answer in time');
    }
    for (const connection of this.draining) if (connection.requests.isIdle) connection.close();
    const [oldest] = this.calls;
    const waitedMs = now - (oldest?.startedAt ?? now);
    const delayMs = Math.min(tickMs, this.timeoutMs - waitedMs);
    const isBusy = oldest !== undefined || this.draining.size > 0;
    this.timer = isBusy ? this.scheduler.schedule(() => this.onTick(), delayMs) : undefined;
    const isStalled = waitedMs >= searchDelayMs.minimum;
    const dueAt = this.searchedAt + (isStalled ? searchDelayMs.minimum : this.searchDelayMs);
    const present = isStalled ? oldest?.connection : this.current;
    if (now >= dueAt && present) this.startSearch(present, now);
  }

  private startSearch(present: SocketConnection<Request, Answer>, now: number): void {
    const { urls } = this;
    if (urls.length === 1 || !this.search.closed) return;
    const { minimum, maximum } = searchDelayMs;
    this.searchedAt = now;
    this.searchDelayMs = Math.min(maximum, Math.max(minimum, 2 * this.searchDelayMs));
    const found$ = searchLeader(present, urls, this.leaderQuery, (url) => this.dial(url));
    this.search = found$.subscribe((found) => this.onFound(present, found));
  }

  private onFound(former: SocketConnection<Request, Answer>, { url, isCutOff }: Found): void {
    if (former === this.current && url !== former.address) {
      this.leave(former);
      this.urlIndex = this.urls.indexOf(url);
      this.current = this.dial(url);
      if (former.requests.isIdle) former.close();
    }
    if (isCutOff) former.close('the node knows no leader');
    this.searchDelayMs = searchDelayMs.minimum;
  }

  private awaitWritesAt(former: SocketConnection<Request, Answer>): void {
    const writes = [...this.calls].filter(
      (call) => call.connection === former && this.isWrite(call),
    );
    const cause = `${former.address}: no answer to an earlier command`;
    if (writes.length > 0) this.writePause ??= this.pauseFor(writes, cause);
  }

  private pauseFor(writes: Call<Request, Answer>[], cause: string): WritePause<Request, Answer> {
    const timer = this.resumeWritesIn(formerNodeMs);
    return { cause, timer, delayMs: 0, awaited: new Set(writes) };
  }

  /** Sends further requests to the next node. The connection closes after its last answer. */
  private leave(connection: SocketConnection<Request, Answer>, awaitsWrites = true): void {
    if (this.current !== connection) return;
    this.current = null;
    this.urlIndex = (this.urlIndex + 1) % this.urls.length;
    this.search.unsubscribe();
    this.searchDelayMs = 0;
    this.draining.add(connection);
    if (awaitsWrites && !this.isClosed) this.awaitWritesAt(connection);
  }

  private dial(url: string): SocketConnection<Request, Answer> {
    const { dialer, connectTimeoutMs, pingMs, distantConnectMs = connectTimeoutMs } = this.settings;
    const mayBeDistant = this.connectTimeouts >= this.urls.length >> 1;
    const connection: SocketConnection<Request, Answer> = new SocketConnection(
      url,
      this.protocol,
      dialer,
      {
        connectTimeoutMs: mayBeDistant ? distantConnectMs : connectTimeoutMs,
        pingMs,
        scheduler: this.scheduler,
        // A search for the leader must not change the history of the connection in use.
        history: this.history.check(url, () => this.current === connection),
        isPatient: () =>
          // There is no other node to try.
          (this.urls.length === 1 && pingMs === undefined) ||
          [...this.calls].some((call) => call.connection === connection && call.retries?.isPatient),
        onEnd: () => {
          if (connection.ending === 'silent' && connection.requests.isHeld)
            this.connectTimeouts += 1;
          this.leave(connection);
          this.draining.delete(connection);
        },
      },
    );
    return connection;
  }
}

/** The new history may lack the request id, so a repetition could apply the command twice. */
const replacedMeanwhile: Failure = {
  type: 'unknown',
  text: 'the cluster has another history since the request was sent: read the state',
};
