/** A client of the key-value store, for web pages, scripts and other services. */
import { AsyncSubject } from 'rxjs';
import { currentScheduler } from '../../clock/internal.js';
import { backoffMs } from '../../network/internal.js';
import { ClusterClient } from '../../node/replica/internal.js';
import type { ClientSettings, RpcClientOptions } from '../../node/rpc/internal.js';
import { webDialer } from '../../node/rpc/internal.js';
import { askStore, settleWith } from './ask.js';
import type { KeyValueStore } from './client-types.js';
import type { Transport } from './methods.js';
import { storeMethods } from './methods.js';
import type { KeyValueCodecs } from './typed-transactions.js';
import { watchThroughReconnects } from './watch-client.js';

export type {
  GetOptions,
  KeyValueClient,
  KeyValueStore,
  Listing,
  Pair,
  Watched,
  WatchEvent,
  WatchOptions,
} from './client-types.js';
export type {
  Entry,
  KeyRange,
  KeyValueCodecs,
  Lease,
  ListOptions,
  Page,
  PutOptions,
  RangeToDelete,
  TransactionCheck,
  TransactionOperation,
  TransactionRequest,
  TransactionResult,
} from './typed-transactions.js';
export { DecodeError } from '../../codec/index.js';
export type { Outcome } from '../../errors.js';
export type { RpcClientOptions } from '../../node/rpc/internal.js';
export {
  CommandFailed,
  LeaseEnded,
  RequestError,
  StateFull,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
} from '../../errors.js';

/**
 * Connects to the nodes of a key-value store.
 *
 * `urls`: the nodes, as `host:port` or URLs. The client looks for the leader among them and asks it
 * directly; until then any node forwards the requests. Keys and values are text, unless codecs are
 * given. Throws a TypeError if an address is invalid.
 *
 * @example
 * ```ts
 * import { keyValueClient } from 'rxraft/key-value';
 *
 * const store = keyValueClient(['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103']);
 * await store.put('color', 'blue');
 * await store.compareAndSet('color', 'blue', 'red'); // 'done'
 * await store.get('color'); // 'red'
 * store.close();
 * ```
 */
export function keyValueClient<Key, Value>(
  urls: readonly string[],
  options: RpcClientOptions & KeyValueCodecs<Key, Value>,
): KeyValueStore<Key, Value>;
export function keyValueClient(
  urls: readonly string[],
  options?: RpcClientOptions,
): KeyValueStore<string, string>;
export function keyValueClient(
  urls: readonly string[],
  options: RpcClientOptions & Partial<KeyValueCodecs<string, string>> = {},
): KeyValueStore<string, string> {
  return storeMethods(connected(urls, { ...options, dialer: webDialer(urls, options) }), options);
}

function connected(urls: readonly string[], options: ClientSettings): Transport {
  const { reconnectDelayMs = { minimum: 50, maximum: 1000 }, random = Math.random } = options;
  const { dialer, connectTimeoutMs } = options;
  const calls = new ClusterClient(urls, options);
  const closed$ = new AsyncSubject<void>();
  return {
    scheduler: currentScheduler(),
    history: () => calls.currentHistory,
    ask: (request, receiver) => settleWith(askStore(calls, request), receiver),
    watch$: (request) =>
      watchThroughReconnects({
        ...request,
        urls,
        dialer,
        connectTimeoutMs,
        timeoutMs: Infinity,
        retryDelayMs: (failures) => backoffMs(failures, { reconnectDelayMs, random }),
      }),
    closed$,
    close: () => {
      closed$.next();
      closed$.complete();
      return calls.close();
    },
  };
}
