/** The options and limits of `rpcServer`. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Observable } from 'rxjs';
import type { Admission } from './admission.js';
import type { OnAnswer } from './forwarding.js';
import type { Identity } from './identity.js';
import type { Protocol, Typed } from './protocol.js';

/** Limits for the clients of a node. One client can take half of each: see `FairLimit`. */
export interface RpcServerLimits {
  /** Open connections. Beyond the limit, new ones are refused. Default 8,192. */
  readonly clients: number;
  /**
   * Bytes of buffered answers of all clients, with their overhead. Beyond the limit, reads are
   * refused, and a watch pauses until its client has read everything. Default 128 MiB.
   */
  readonly answerBytes: number;
  /**
   * The same for one client. An answer beyond the limit is dropped, and the client gets `unknown`
   * instead. After four times as many dropped bytes the connection is closed. A read that arrived
   * before the first drop counts as 1 KiB. A single answer may be longer if the client has read
   * all answers before it. Default 64 MiB.
   */
  readonly unreadBytes: number;
  /** Watches of all clients. Beyond the limit, new ones are refused. Default 2,048. */
  readonly watches: number;
  /** Buffered bytes of one client at which its watches pause until it has read. Default 4 MiB. */
  readonly watchBytes: number;
  /** Time limit of such a pause, after which the connection is closed. Default 10,000. */
  readonly watchMs: number;
}

export interface RpcServerOptions<Request, Answer extends Typed> {
  readonly cluster: () => string;
  /** Replays the identity of the history, or null while it is unknown. Default: null. */
  readonly history$?: Observable<string | null>;
  readonly protocol: Protocol<Request, Answer>;
  /**
   * Calls `onAnswer` exactly once, possibly synchronously. If it throws, it must not call it.
   * `forwarded`: the request comes from another node, not from a client. `who`: the client in both
   * cases.
   */
  readonly answer: (
    request: Request,
    forwarded: boolean,
    onAnswer: OnAnswer<Answer>,
    who: Identity,
  ) => void;
  /**
   * The answers to a request that has many. The signal aborts when the client is gone. Null: the
   * request has one answer. Default: all requests have one answer.
   */
  readonly watch?: (
    request: Request,
    signal: AbortSignal,
    who: Identity,
  ) => AsyncIterable<Answer> | null;
  /** Who has opened a connection; null refuses it. Default: every client has all rights. */
  readonly identify?: (request: IncomingMessage) => Identity | null;
  /** Returns why the role of a client keeps it from having an identity, or null. */
  readonly refuseNarrow?: (request: IncomingMessage) => string | null;
  /** Counts pending requests, except for watches. Default: one with the default limits. */
  readonly admission?: Admission;
  /** Whether a request is answered synchronously, and so needs no admission. Default: none is. */
  readonly isImmediate?: (request: Request) => boolean;
  readonly limits?: Partial<RpcServerLimits>;
  /** Called for each refused client, and each request that is refused at a limit. */
  readonly onRefused?: (reason: 'unidentified' | 'forbidden' | 'overloaded') => void;
  /** Returns why a web page may not connect, or null if it may. */
  readonly refusePage: (headers: IncomingHttpHeaders) => string | null;
  /** Ping interval. A client that does not react within one interval is lost. Default 10,000. */
  readonly pingMs?: number;
}

export const defaultLimits: RpcServerLimits = Object.freeze({
  clients: 8192,
  answerBytes: 128 << 20,
  unreadBytes: 64 << 20,
  watches: 2048,
  watchBytes: 4 << 20,
  watchMs: 10_000,
});
