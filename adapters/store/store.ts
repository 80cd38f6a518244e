/**
 * The key-value store as a replicated application (§2): keys and values are bytes.
 *
 * The store is changed in place, because a copy for each command would cost in proportion to its
 * size. So all bytes that enter or leave it are copied.
 */
import type { LogIndex } from '../../lib/position.js';
import type { Receiver } from '../clock/virtual-time.js';
import { DecodeError } from '../codec/values.js';
import { CommandFailed, NotApplied } from '../errors.js';
import type {
  Application,
  ApplicationUpgrade,
  Applied,
  NodeView,
  Pieces,
  RequestGate,
} from '../reducer/machine.js';
import type { Budget } from '../replica/state/budget.js';
import { budgetNotice, fits, fullError } from '../replica/state/budget.js';
import { textOrBase64 } from '../server/text.js';
import type { CommandPosition } from '../state-machine/options.js';
import { PendingRequest } from '../state-machine/pending.js';
import { appDataError, isCommandOfApp, isStoreOfApp, isWriteOfApp } from '../key-value/app-data.js';
import type { Command } from './commands.js';
import { decodeCommand, validateEncoded } from './commands.js';
import { toBytes, toKey } from './keys.js';
import { bytesPerKey } from './engine/ordered-map.js';
import { expiryOf, valueOf } from './record.js';
import { readPiece, snapshotPieces, sumOfChecksums } from './engine/snapshot-pieces.js';
import { firstRevision, Store } from './engine/keyspace.js';
import type { Result } from '../key-value/protocol.js';
import { decodeWatch, encodeValue, encodeWatchAnswer, results } from '../key-value/protocol.js';
import {
  decodeTransaction,
  encodeAnswer,
  isTransaction,
  setTime,
  timeOf,
} from './transactions/encoding.js';
import { Execution, growthOf, holds } from './transactions/execution.js';
import type { Transaction } from './transactions/transaction.js';
import { isReadOnly, revisionAt, validateTransaction } from './transactions/transaction.js';
import { encodeEffect, watchKeys } from '../key-value/watch.js';

const applied = Object.fromEntries(
  results.map((result, code) => [
    result,
    { result: Uint8Array.of(code), isChanged: result === 'done' },
  ]),
) as Record<Result, Applied>;

export class KeyValueApplication implements Application {
  /** Until it is done, no key has a revision of its own, or an expiry. */
  readonly upgrade: ApplicationUpgrade = { isDone: false, awaited: [] };
  /** Null while a snapshot is being loaded. */
  loaded: Store | null = new Store();
  /** Set by the duty `expireKeys`. */
  gate?: RequestGate;
  protected readonly isApp: boolean = false;
  /** The budget and the status use these numbers while a snapshot is being loaded. */
  private dropped = { keys: 0, bytes: 0 };
  /** What the writes may add that this node has logged, and not yet applied. */
  private pendingBytes = 0;
  private readonly reserved = { release: (bytes: number) => void (this.pendingBytes -= bytes) };

  /** `maxBytes`: the limit of the state. `now`: the time of day, which only a leader reads. */
  constructor(
    readonly maxBytes = Infinity,
    readonly warn: (text: string) => void = () => undefined,
    readonly now: () => number = () => Date.now(),
  ) {}

  /** Throws a NotApplied while a snapshot is being loaded. */
  get store(): Store {
    if (this.loaded === null) throw new NotApplied('this node is loading a snapshot');
    return this.loaded;
  }

  get keys(): number {
    return this.loaded?.keys.size ?? this.dropped.keys;
  }

  get bytes(): number {
    return (this.loaded ?? this.dropped).bytes;
  }

  get budget(): Budget {
    return { bytes: this.bytes, maxBytes: this.maxBytes };
  }

  get notice(): string | undefined {
    return budgetNotice(this, 'delete keys, or raise --max-state');
  }

  /** Also writes the time into a transaction. */
  admit<T>(bytes: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    if (isTransaction(bytes)) setTime(bytes, this.now());
    const write = isTransaction(bytes) ? decodeTransaction(bytes) : decodeCommand(bytes);
    if (!this.isApp && isWriteOfApp(write)) {
      const text = 'this value of $chain marks the data of an app: leave out that key';
      receiver.reject(new CommandFailed(text));
      return null;
    }
    const size = 'key' in write ? growthOfOne(write) : growthOf(write);
    if (size === 0) return receiver;
    // An overwrite reserves its size, too: a pending write may delete the key first.
    if (fits(this, this.pendingBytes + size) || onlyOverwrites(write, this.store)) {
      this.pendingBytes += size;
      return new PendingRequest(this.reserved, size, receiver);
    }
    const advice = 'Delete keys, or start the nodes with a higher --max-state (maxStateBytes)';
    receiver.reject(fullError(this, 'the store', advice));
    return null;
  }

  apply(bytes: Uint8Array, { index, offset }: CommandPosition): Applied {
    if (!this.upgrade.isDone && isCommandOfApp(bytes)) throw appDataError();
    // Older nodes refuse a transaction in the same way, and their snapshots have no revisions.
    if (!this.upgrade.isDone) return applied[this.change(decodeCommand(bytes))];
    const revision = revisionAt(index, offset);
    if (!isTransaction(bytes)) return applied[this.change(decodeCommand(bytes), revision)];
    const transaction = decodeTransaction(bytes);
    if (!this.isApp && isWriteOfApp(transaction)) throw appDataError();
    const execution = new Execution(this.store, transaction, revision, timeOf(bytes));
    const result = encodeAnswer(execution.run());
    const { changes } = execution;
    const onlyPuts = transaction.operations.every(({ type }) => type === 'put');
    return {
      result,
      isChanged: changes.length > 0,
      effect: onlyPuts ? bytes : encodeEffect(changes),
    };
  }

  change(command: Command, revision = firstRevision): Result {
    const { store } = this;
    const { condition } = command;
    const key = toKey(command.key);
    const expected = condition === 'absent' ? null : condition;
    if (condition !== null && !holds({ key, expected }, store)) return 'conflict';
    if (command.type === 'delete') return store.delete(key) ? 'done' : 'missing';
    store.put({ key, value: command.value, revision, expiry: 0 });
    return 'done';
  }

  /** The value is valid until the next change. */
  get(key: Uint8Array): Uint8Array | undefined {
    const record = this.store.keys.get(toKey(key));
    return record === null ? undefined : valueOf(record);
  }

  /** The value of a key. */
  query(key: Uint8Array): Uint8Array {
    return encodeValue(this.get(key));
  }

  /** Runs a transaction that only reads. */
  read(query: Uint8Array, index: LogIndex): Uint8Array {
    const transaction = decodeTransaction(query);
    if (!isReadOnly(transaction)) throw new DecodeError('a query must not write');
    const text = validateTransaction(transaction);
    if (text !== null) return encodeAnswer({ type: 'overLimit', text });
    return encodeAnswer(new Execution(this.store, transaction, revisionAt(index), 0).run());
  }

  /** The changes of keys, as `watchKeys` answers. */
  async *subscribe(
    query: Uint8Array,
    node: NodeView,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const answers = watchKeys(decodeWatch(query), () => this.loaded?.keys ?? null, node, signal);
    for await (const answer of answers) yield encodeWatchAnswer(answer);
  }

  describe(bytes: Uint8Array): string {
    const steps = isTransaction(bytes)
      ? decodeTransaction(bytes).operations
      : [decodeCommand(bytes)];
    const lines = steps.map((step) => {
      const parts = 'key' in step ? [step.key, ...('value' in step ? [step.value] : [])] : [];
      return [step.type, ...parts.map(quoted)].join(' ');
    });
    return lines.join(', ');
  }

  validate(bytes: Uint8Array): string | null {
    if (!isTransaction(bytes)) return validateEncoded(bytes);
    const transaction = decodeTransaction(bytes);
    if (isReadOnly(transaction)) return 'a transaction that only reads must be sent as a query';
    return validateTransaction(transaction);
  }

  snapshot(reuseBuffer = false): Iterable<Uint8Array> {
    return snapshotPieces(this.store, this.upgrade.isDone, reuseBuffer);
  }

  checksums(): Iterable<number> {
    return sumOfChecksums(this.store, this.upgrade.isDone);
  }

  /** Drops the old keys first, to save memory. A running watch or backup may still hold them. */
  async restore(pieces: Pieces): Promise<() => void> {
    this.dropped = { keys: this.keys, bytes: this.bytes };
    this.loaded = null;
    const store = this.emptyStore();
    let isUpgraded = this.upgrade.isDone;
    for await (const piece of pieces) isUpgraded = readPiece(store, piece);
    if (!this.isApp && isStoreOfApp(store)) throw appDataError();
    return () => {
      this.loaded = store;
      this.upgrade.isDone = isUpgraded;
    };
  }

  protected emptyStore(): Store {
    return new Store();
  }
}

function growthOfOne(command: Command): number {
  return command.type === 'put' ? bytesPerKey + command.key.length + command.value.length : 0;
}

/** Whether each put replaces a record that is at least as large. */
function onlyOverwrites(write: Command | Transaction, { keys }: Store): boolean {
  const steps =
    'key' in write ? [{ ...write, key: toKey(write.key), ttlMs: 0, lease: 0 }] : write.operations;
  return steps.every((step) => {
    if (step.type !== 'put') return step.type !== 'grant';
    const old = keys.get(step.key);
    if (old === null || valueOf(old).length < step.value.length) return false;
    return (
      step.ttlMs + step.lease === 0 || expiryOf(old) > 0 || (step.lease > 0 && expiryOf(old) < 0)
    );
  });
}

function quoted(part: Uint8Array | string): string {
  return JSON.stringify(textOrBase64(typeof part === 'string' ? toBytes(part) : part));
}
