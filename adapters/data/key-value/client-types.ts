/** The methods of the store, for a client and for a node in the same process. */
import type { Observable } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import type {
  Entry,
  KeyRange,
  Lease,
  ListOptions,
  Page,
  PutOptions,
  RangeToDelete,
  TransactionOperation,
  TransactionRequest,
  TransactionResult,
} from './typed-transactions.js';
import type { Lost } from './watch-client.js';

export interface GetOptions {
  /** `stale`: read from one node without asking a majority. Default `linearizable`. */
  readonly consistency?: 'linearizable' | 'stale';
}

/** One key, or the keys whose bytes begin with `prefix`, from `start` to before `end`, or all. */
export type Watched<Key> =
  { readonly key: Key } | (KeyRange<Key> & ({ readonly prefix: Key } | { readonly all: true }));

export interface WatchOptions {
  /**
   * The first log index to report, at least 1. Default: after the last entry that the node has
   * applied. A node that has just started may report older changes first.
   */
  readonly from?: LogIndex;
  /**
   * Instead of `from`: reports the changes after this revision, such as that of a list. 0: begins
   * with the `current` values. Default: `from` applies.
   */
  readonly after?: number;
  /**
   * The history of `after` or `from`; empty if you know none yet. Another history sends its
   * `current` values. With this option, each event has the `history` of its index. Default: any.
   */
  readonly history?: string | undefined;
}

/** A put, or a delete if the value is undefined. */
export interface Pair<Key, Value> {
  readonly key: Key;
  readonly value: Value | undefined;
}

/** The events of a watch, in log order. */
export type WatchEvent<Key, Value> =
  /** All changes up to this index were reported. */
  | { readonly type: 'watching'; readonly index: LogIndex; readonly history?: string }
  /** All changes of watched keys in one log entry. */
  | {
      readonly type: 'changes';
      readonly index: LogIndex;
      readonly history?: string;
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
      readonly history?: string;
      readonly isLast: boolean;
      readonly values: readonly Pair<Key, Value>[];
    }
  /** The connection to a node was lost. The next node continues at the same index. */
  | Lost;

/**
 * Requests without a result reject with a RequestError, whose `outcome` is `notApplied` or
 * `unknown`. If a connection is lost, the client asks the next node until the timeout, and a
 * change is made once. The variants with `$` return observables that send a request per
 * subscription. But if a subscription to `put$`, `delete$`, `compareAndSet$` or a `transaction$`
 * that writes ends before its outcome, the next one takes over that request. So `timeout` with
 * `retry` writes once. Can be destructured.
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
   * missing right, and with DecodeError for bytes that the codec can't read. If all nodes refuse
   * its certificate or token, a new watch errors, but one that has worked emits `lost` and tries
   * again.
   *
   *     watch$           --w-c---c-l---w--c-    w watching, c changes, l lost
   */
  readonly watch$: (
    watched: Watched<Key>,
    options?: WatchOptions,
  ) => Observable<WatchEvent<Key, Value>>;
  /**
   * Ends all pending requests and leases. An open client keeps a Node process alive. Sending the
   * end of the leases takes at most 2 seconds: `await` the call before `process.exit`.
   */
  readonly close: () => void;
}

export interface Listing<Key, Value> extends Page<Key, Value> {
  /** The page shows the store at this revision. Give it to `watch$` as `after`. */
  readonly revision: number;
  /** The founding, restore or recovery that the revision belongs to. Give it to `watch$`, too. */
  readonly history?: string;
}

/**
 * Adds order, revisions, transactions and expiry. A new store activates them when all members have
 * answered its leader. Until then they reject with a NotApplied.
 */
export interface KeyValueStore<Key, Value> extends KeyValueClient<Key, Value> {
  /** Rejects with a LeaseEnded if its lease has ended. */
  readonly put: (key: Key, value: Value, options?: PutOptions) => Promise<void>;
  readonly put$: (key: Key, value: Value, options?: PutOptions) => Observable<void>;
  readonly compareAndSet: (
    key: Key,
    expected: Value | undefined,
    next: Value | undefined,
    options?: PutOptions,
  ) => Promise<'done' | 'conflict'>;
  readonly compareAndSet$: (
    key: Key,
    expected: Value | undefined,
    next: Value | undefined,
    options?: PutOptions,
  ) => Observable<'done' | 'conflict'>;
  /** Like `get`, with the revision and the expiry of the key. */
  readonly getEntry: (key: Key, options?: GetOptions) => Promise<Entry<Key, Value> | undefined>;
  readonly getEntry$: (key: Key, options?: GetOptions) => Observable<Entry<Key, Value> | undefined>;
  /** One page of keys with their values. Each page has its own revision. */
  readonly list: (options?: ListOptions<Key> & GetOptions) => Promise<Listing<Key, Value>>;
  readonly list$: (options?: ListOptions<Key> & GetOptions) => Observable<Listing<Key, Value>>;
  readonly count: (range?: KeyRange<Key> & GetOptions) => Promise<number>;
  readonly count$: (range?: KeyRange<Key> & GetOptions) => Observable<number>;
  /**
   * Deletes any number of keys, in steps of 1,000, and resolves with that number. If a later step
   * fails, it rejects with an OutcomeUnknown. Within a transaction, a range is deleted atomically.
   * A bound that is `undefined` is refused, because an unset variable must not widen the range.
   */
  readonly deleteRange: (range: RangeToDelete<Key>) => Promise<number>;
  readonly deleteRange$: (range: RangeToDelete<Key>) => Observable<number>;
  /**
   * Runs all operations if all checks hold, and none otherwise. Watchers get one event. A refused
   * transaction changes nothing. If it only reads, a `list` that reaches the limit on reads after
   * its first key ends with a cursor.
   */
  readonly transaction: <const Steps extends readonly TransactionOperation<Key, Value>[]>(
    request: TransactionRequest<Key, Value, Steps>,
  ) => Promise<TransactionResult<Key, Value, Steps>>;
  readonly transaction$: <const Steps extends readonly TransactionOperation<Key, Value>[]>(
    request: TransactionRequest<Key, Value, Steps>,
  ) => Observable<TransactionResult<Key, Value, Steps>>;
  /**
   * Emits a new lease, and renews it. Unsubscribing ends it, and deletes its keys. Errors with a
   * LeaseEnded when no renewal was confirmed for `ttlMs`. Completes when the client is closed.
   *
   *     confirmed        -g---r---r            g granted, r renewed
   *     lease$           -l------------------#
   */
  readonly lease$: (options: { readonly ttlMs: number }) => Observable<Lease>;
}
