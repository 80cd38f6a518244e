/** A client of the key-value store, for web pages, scripts and other services. */
import type { LogIndex } from '../../lib/position.js';
import type { Codec } from '../codec/values.js';
import { textCodec } from '../codec/values.js';
import { NotApplied, OutcomeUnknown } from '../errors.js';
import { backoffMs } from '../network/network.js';
import { ClusterClient, encoded } from '../replica/cluster-client.js';
import type { ClientSettings, RpcClientOptions } from '../rpc/client.js';
import { webDialer } from '../rpc/connection.js';
import { failureError, isFailure } from '../rpc/protocol.js';
import type { KeyChange, Request, StoreAnswer, WatchAnswer } from './protocol.js';
import type { Condition } from './commands.js';
import { askStore, validateRequest } from './protocol.js';
import type { Lost } from './watch-client.js';
import { watchThroughReconnects } from './watch-client.js';
import type { Observable } from 'rxjs';
import { Subject, defer, map, takeUntil, throwError } from 'rxjs';

export { DecodeError } from '../codec/values.js';
export type { Outcome } from '../errors.js';
export {
  CommandFailed,
  RequestError,
  StateFull,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
} from '../errors.js';

/**
 * `urls`: the nodes, as `host:port` or URLs. The client looks for the leader among them and asks it
 * directly; until then any node forwards the requests. Keys and values are text, unless codecs are
 * given. Throws a TypeError if an address is invalid or there is no WebSocket.
 *
 *     const store = keyValueClient(['127.0.0.1:7101', '127.0.0.1:7102']);
 *     await store.put('color', 'blue');
 *     await store.compareAndSet('color', 'blue', 'red'); // 'done'
 */
export function keyValueClient<Key, Value>(
  urls: readonly string[],
  options: RpcClientOptions & KeyValueCodecs<Key, Value>,
): KeyValueClient<Key, Value>;
export function keyValueClient(
  urls: readonly string[],
  options?: RpcClientOptions,
): KeyValueClient<string, string>;
export function keyValueClient(
  urls: readonly string[],
  options: RpcClientOptions & Partial<KeyValueCodecs<string, string>> = {},
): KeyValueClient<string, string> {
  const { keys = textCodec, values = textCodec } = options;
  return clientOf(urls, { ...options, dialer: webDialer(urls, options) }, { keys, values });
}

function clientOf<Key, Value>(
  urls: readonly string[],
  options: ClientSettings,
  codecs: KeyValueCodecs<Key, Value>,
): KeyValueClient<Key, Value> {
  const calls = new ClusterClient(urls, options);
  const closed$ = new Subject<void>();
  const key = (of: Key): Uint8Array => encoded(codecs.keys, of, 'key');
  const value = (of: Value): Uint8Array => encoded(codecs.values, of, 'value');
  const ask = async (request: Request): Promise<StoreAnswer> => {
    const answer = await askStore(calls, request);
    if (isFailure(answer)) throw failureError(answer, null);
    return answer;
  };
  const change = (of: Key, next: Value | undefined, condition: Condition): Promise<StoreAnswer> => {
    const command =
      next === undefined
        ? ({ type: 'delete', key: key(of), condition } as const)
        : ({ type: 'put', key: key(of), value: value(next), condition } as const);
    return ask({ type: 'command', command });
  };
  const put: KeyValueClient<Key, Value>['put'] = async (of, next) => {
    const { type } = await change(of, next, null);
    if (type !== 'done') throw unexpectedAnswer();
  };
  const get: KeyValueClient<Key, Value>['get'] = async (of, { consistency } = {}) => {
    const answer = await ask({ type: 'get', key: key(of), stale: consistency === 'stale' });
    if (answer.type === 'value') return codecs.values.decode(answer.value);
    if (answer.type !== 'missing') throw unexpectedAnswer();
    return undefined;
  };
  const remove: KeyValueClient<Key, Value>['delete'] = async (of) => {
    const { type } = await change(of, undefined, null);
    if (type === 'done' || type === 'missing') return type;
    throw unexpectedAnswer();
  };
  const compareAndSet: KeyValueClient<Key, Value>['compareAndSet'] = async (of, expected, next) => {
    const { type } = await change(of, next, expected === undefined ? 'absent' : value(expected));
    if (type === 'conflict') return type;
    // `missing`: the key was absent and `next` is undefined.
    if (type === 'done' || type === 'missing') return 'done';
    throw unexpectedAnswer();
  };
  const watch$: KeyValueClient<Key, Value>['watch$'] = (watched, how = {}) =>
    watchOf(urls, options, codecs, watched, how).pipe(takeUntil(closed$));
  return {
    ...{ put, get, delete: remove, compareAndSet, watch$ },
    put$: (of, next) => defer(() => put(of, next)),
    get$: (of, how) => defer(() => get(of, how)),
    delete$: (of) => defer(() => remove(of)),
    compareAndSet$: (of, expected, next) => defer(() => compareAndSet(of, expected, next)),
    close: () => {
      calls.close();
      closed$.next();
      closed$.complete();
    },
  };
}

function watchOf<Key, Value>(
  urls: readonly string[],
  options: ClientSettings,
  codecs: KeyValueCodecs<Key, Value>,
  watched: Watched<Key>,
  { from = null }: { readonly from?: WatchOptions['from'] | null },
): Observable<WatchEvent<Key, Value>> {
  const { reconnectDelayMs = { minimum: 50, maximum: 1000 }, random = Math.random } = options;
  const { dialer, connectTimeoutMs } = options;
  return defer(() => {
    const isPrefix = 'prefix' in watched;
    const key = encoded(codecs.keys, isPrefix ? watched.prefix : watched.key, 'key');
    const fault = validateRequest({ type: 'watch', key, isPrefix, from });
    if (fault !== null) return throwError(() => new NotApplied(fault));
    return watchThroughReconnects({
      ...{ urls, dialer, connectTimeoutMs, key, isPrefix, from, timeoutMs: Infinity },
      retryDelayMs: (failures) => backoffMs(failures, { reconnectDelayMs, random }),
    });
  }).pipe(map((answer) => eventOf(answer, codecs)));
}

function eventOf<Key, Value>(
  answer: WatchAnswer | Lost,
  { keys, values }: KeyValueCodecs<Key, Value>,
): WatchEvent<Key, Value> {
  const pairs = (list: readonly KeyChange[]): Pair<Key, Value>[] =>
    list.map(({ key, value }) => ({
      key: keys.decode(key),
      value: value === null ? undefined : values.decode(value),
    }));
  if (answer.type === 'changes') return { ...answer, changes: pairs(answer.changes) };
  return answer.type === 'current' ? { ...answer, values: pairs(answer.values) } : answer;
}

function unexpectedAnswer(): OutcomeUnknown {
  return new OutcomeUnknown('the node sent an unexpected answer');
}

/** Convert keys and values to bytes, and back. */
export interface KeyValueCodecs<Key, Value> {
  readonly keys: Codec<Key>;
  readonly values: Codec<Value>;
}

export interface GetOptions {
  /** `stale`: read from one node without asking a majority. Default `linearizable`. */
  readonly consistency?: 'linearizable' | 'stale';
}

/** One key, or all keys whose bytes begin with `prefix`. */
export type Watched<Key> = { readonly key: Key } | { readonly prefix: Key };

export interface WatchOptions {
  /**
   * The first log index to report, at least 1. Default: after the last entry that the node has
   * applied. A node that has just started may report older changes first.
   */
  readonly from?: LogIndex;
}

/** A put, or a delete if the value is undefined. */
export interface Pair<Key, Value> {
  readonly key: Key;
  readonly value: Value | undefined;
}

/** The events of a watch, in log order. */
export type WatchEvent<Key, Value> =
  /** All changes up to this index were reported. */
  | { readonly type: 'watching'; readonly index: LogIndex }
  /** All changes of watched keys in one log entry. */
  | {
      readonly type: 'changes';
      readonly index: LogIndex;
      readonly changes: readonly Pair<Key, Value>[];
    }
  /**
   * Older changes were compacted, or the cluster has another history: these are the watched values
   * at this index instead. They can come in several events; after the last one, a key
   * that was not reported does not exist.
   */
  | {
      readonly type: 'current';
      readonly index: LogIndex;
      readonly isLast: boolean;
      readonly values: readonly Pair<Key, Value>[];
    }
  /** The connection to a node was lost. The next node continues at the same index. */
  | Lost;

/**
 * Requests without a result reject with a RequestError, whose `outcome` is `notApplied` or
 * `unknown`. If a connection is lost, the client asks the next node until the timeout, and a
 * change is made once. The variants with `$` return observables that send a request per
 * subscription. Can be destructured.
 */
export interface KeyValueClient<Key, Value> {
  /** Resolves when the value is durable on a majority. */
  readonly put: (key: Key, value: Value) => Promise<void>;
  readonly put$: (key: Key, value: Value) => Observable<void>;
  /** Undefined: the key does not exist. Rejects with a DecodeError if the codec can't read it. */
  readonly get: (key: Key, options?: GetOptions) => Promise<Value | undefined>;
  readonly get$: (key: Key, options?: GetOptions) => Observable<Value | undefined>;
  /** `missing`: the key did not exist. */
  readonly delete: (key: Key) => Promise<'done' | 'missing'>;
  readonly delete$: (key: Key) => Observable<'done' | 'missing'>;
  /**
   * Replaces the value by `next` if it equals `expected`; compares the encoded bytes. Undefined
   * stands for an absent key. `conflict`: the value is different, and was not changed.
   */
  readonly compareAndSet: (
    key: Key,
    expected: Value | undefined,
    next: Value | undefined,
  ) => Promise<'done' | 'conflict'>;
  readonly compareAndSet$: (
    key: Key,
    expected: Value | undefined,
    next: Value | undefined,
  ) => Observable<'done' | 'conflict'>;
  /**
   * Emits each change exactly once, also when nodes are lost. Each subscription has its own
   * connection. Completes when the client is closed. Errors with NotApplied for an invalid key or a
   * missing right, and with DecodeError for bytes that the codec can't read.
   *
   *     watch$           --w-c---c-l---w--c-    w watching, c changes, l lost
   */
  readonly watch$: (
    watched: Watched<Key>,
    options?: WatchOptions,
  ) => Observable<WatchEvent<Key, Value>>;
  /** Ends all pending requests. An open client keeps a Node process alive. */
  readonly close: () => void;
}
