/**
 * Ordered keys with transactions and expiry, for the machines that hold one.
 *
 * The store is changed in place, because a copy for each command would cost in proportion to its
 * size. So all bytes that enter or leave it are copied.
 */
import type { Observable } from 'rxjs';
import { BehaviorSubject, distinctUntilChanged, Subject } from 'rxjs';
import type { LogIndex } from '../../../lib/index.js';
import { DecodeError } from '../../codec/index.js';
import { NotApplied } from '../../errors.js';
import type {
  Applied,
  Loader,
  MachineFormat,
  Pause,
  Pieces,
  StateFile,
} from '../../node/replica/internal.js';
import type { Budget, CommandPosition, Limit, OtherLimit } from '../../state-machine/internal.js';
import { budgetNotice, onNode, remedyFor, smallestNode } from '../../state-machine/internal.js';
import { FileFault, logFormats, plainFormat } from '../../node/replica/internal.js';
import type { Command, Result } from './commands.js';
import { decodeCommand, results } from './commands.js';
import type { Change, Commit } from './commit.js';
import { encodeCommit } from './commit.js';
import type { Key } from './keys.js';
import { toKey } from './keys.js';
import { OrderedMap } from './engine/ordered-map.js';
import { valueOf } from './record.js';
import { readPiece, snapshotPieces, sumOfChecksums } from './engine/snapshot-pieces.js';
import { firstRevision, Keyspace } from './engine/keyspace.js';
import type { Records } from './records.js';
import { listening } from './records.js';
import { decodeTransaction, encodeAnswer, isTransaction, timeOf } from './transactions/encoding.js';
import { Execution, holds } from './transactions/execution.js';
import type { Transaction } from './transactions/transaction.js';
import { isReadOnly, revisionAt, validateTransaction } from './transactions/transaction.js';

export interface StoreOptions {
  /** Default: no limit. */
  readonly maxStateBytes?: number | undefined;
  /** The time of day, which only a leader reads. Default `Date.now`. */
  readonly now?: () => number;
  /** True: all members can apply transactions from the first entry on. Default false. */
  readonly hasTransactions?: boolean;
  readonly derivation?: Derivation;
}

/** Keeps records that follow from the keys, such as indexes. Log and snapshots lack them. */
export interface Derivation {
  /** Gets each change of a commit before its subscribers do. */
  follow(change: Change, derived: Records): void;
  /** A snapshot begins to replace the state. */
  clear(): void;
  /** Derives all records from loaded keys, in short steps. `derived` is empty. */
  load(keys: Records, derived: Records): Iterator<unknown>;
  /** On disk: what the file keeps beside the derived records, as a value for JSON. */
  save?(): unknown;
  /** On disk: continues with what an earlier run has saved. It must not read records. */
  resume?(saved: unknown): void;
  /** On disk: a short step of the work that `resume` has left. False: there was none. */
  work?(keys: Records, derived: Records): boolean;
  /** On disk: the derived keys that `follow` would change. */
  keysOf?(change: Change): Key[];
}

/** A count instead of a time, so that a node in virtual time always pauses at the same step. */
const stepsPerSlice = 32;

const applied = Object.fromEntries(
  results.map((result, code) => [
    result,
    { result: Uint8Array.of(code), isChanged: result === 'done' },
  ]),
) as Record<Result, Applied>;

export interface Trees {
  readonly keyspace: Keyspace;
  readonly derived: Records;
}

export class Store implements Loader {
  /** Undefined: the records are in memory. */
  readonly file: StateFile | undefined;
  /** The limit of this node alone. */
  readonly own: { maxBytes: number };
  otherLimit: OtherLimit | undefined;
  private readonly maxStateBytes: number;
  readonly now: () => number;
  readonly format: MachineFormat;
  /** Of the write that was applied last. */
  revision = 0;
  private inMemory = emptyTrees();
  /** What the `derivation` has written. */
  derived: Records = this.inMemory.derived;
  private readonly committed$ = new Subject<Commit>();
  protected readonly restoring$ = new Subject<void>();
  /** Emits right after each write that has changed keys. */
  readonly commit$: Observable<Commit> = this.committed$.asObservable();
  /** Emits when a snapshot begins to replace the state. No commit describes that. */
  readonly dropped$: Observable<void> = this.restoring$.asObservable();
  protected readonly isShown$ = new BehaviorSubject(true);
  /** Emits at once whether the keys can be read, and at each change, even within a failing read. */
  readonly isLoaded$: Observable<boolean> = this.isShown$.pipe(distinctUntilChanged());
  /** Null while a snapshot is being loaded. */
  protected current: Keyspace | null = this.inMemory.keyspace;
  /** The budget and the status use these numbers while a snapshot is being loaded. */
  protected dropped = { size: 0, bytes: 0 };
  protected readonly derivation: Derivation | undefined;
  /** True during `load`, whose commands derive nothing, and whose commits must not be repeated. */
  protected isLoading = false;

  constructor(options: StoreOptions = {}) {
    const { transactions } = logFormats;
    this.maxStateBytes = options.maxStateBytes ?? Infinity;
    this.own = { maxBytes: this.maxStateBytes };
    this.now = options.now ?? (() => Date.now());
    this.format = plainFormat(options.hasTransactions ? transactions : 0, transactions);
    this.derivation = options.derivation;
  }

  /** Until then, no key has a revision of its own, or an expiry. */
  get hasTransactions(): boolean {
    return this.format.active >= logFormats.transactions;
  }

  /** Throws a NotApplied while a snapshot is being loaded. */
  get keyspace(): Keyspace {
    if (this.current === null) throw new NotApplied('this node is loading a snapshot');
    return this.current;
  }

  /** Throws like `keyspace`. */
  get keys(): Records {
    return this.keyspace.keys;
  }

  /** The keys, or null while a snapshot is being loaded. */
  get loaded(): Records | null {
    return this.current?.keys ?? null;
  }

  get size(): number {
    return (this.loaded ?? this.dropped).size;
  }

  get bytes(): number {
    return this.current === null ? this.dropped.bytes : this.current.bytes + this.derived.bytes;
  }

  /** The limit for writes. If only this node's disk is too small, the others must still go on. */
  get maxBytes(): number {
    const { maxBytes = Infinity, heldBytes = 0 } = this.otherLimit ?? {};
    return Math.min(this.maxStateBytes, Math.max(this.own.maxBytes, heldBytes), maxBytes);
  }

  /** For warnings and metrics, which also show that this node alone is too small. */
  get budget(): Budget {
    return { bytes: this.bytes, maxBytes: Math.min(this.own.maxBytes, this.maxBytes) };
  }

  get ownLimit(): Limit {
    return { maxBytes: this.own.maxBytes, kind: this.file === undefined ? 'memory' : 'disk' };
  }

  get notice(): string | undefined {
    const node = smallestNode(this.ownLimit, this.otherLimit);
    return budgetNotice(this.budget, `delete keys, ${node ? 'or ' : ''}${this.remedy}`, node);
  }

  /** How an operator makes room for more data. */
  get remedy(): string {
    const { ownLimit: own, otherLimit: other } = this;
    const { kind } = other && other.maxBytes < own.maxBytes ? other : own;
    return onNode(remedyFor(kind), smallestNode(own, other));
  }

  /** Infinity: nothing expires. */
  get nextDeadline(): number {
    return this.current?.nextDeadline ?? Infinity;
  }

  /** `check` may throw to refuse a transaction. */
  apply(
    bytes: Uint8Array,
    { index, offset }: CommandPosition,
    check?: (transaction: Transaction) => void,
  ): Applied {
    // Older nodes refuse a transaction in the same way, and their snapshots have no revisions.
    if (!this.hasTransactions) return applied[this.change(decodeCommand(bytes))];
    const revision = (this.revision = revisionAt(index, offset));
    if (!isTransaction(bytes)) return applied[this.change(decodeCommand(bytes), revision)];
    const transaction = decodeTransaction(bytes);
    check?.(transaction);
    const { keyspace, isFollowed } = this;
    const execution = new Execution(keyspace, transaction, revision, timeOf(bytes), isFollowed);
    const result = encodeAnswer(execution.run());
    const { changes } = execution;
    this.publish(revision, changes);
    const onlyPuts = transaction.operations.every(({ type }) => type === 'put');
    return {
      result,
      isChanged: changes.length > 0,
      effect: onlyPuts ? bytes : encodeCommit(changes),
    };
  }

  change(command: Command, revision = firstRevision): Result {
    const { keyspace } = this;
    const { condition } = command;
    const key = toKey(command.key);
    const expected = condition === 'absent' ? null : condition;
    if (condition !== null && !holds({ key, expected }, keyspace)) return 'conflict';
    const value = command.type === 'put' ? command.value : null;
    const old = this.isFollowed ? (keyspace.keys.get(key)?.slice() ?? null) : null;
    if (value !== null) keyspace.put({ key, value, revision, expiry: 0 });
    else if (!keyspace.delete(key)) return 'missing';
    this.publish(revision, [{ key, old, value }]);
    return 'done';
  }

  /** The value is valid until the next change. */
  get(key: Uint8Array): Uint8Array | undefined {
    const record = this.keys.get(toKey(key));
    return record === null ? undefined : valueOf(record);
  }

  /** Runs a transaction that only reads. */
  read(query: Uint8Array, index: LogIndex): Uint8Array {
    const transaction = decodeTransaction(query);
    if (!isReadOnly(transaction)) throw new DecodeError('a query must not write');
    const text = validateTransaction(transaction);
    if (text !== null) return encodeAnswer({ type: 'overLimit', text });
    return encodeAnswer(new Execution(this.keyspace, transaction, revisionAt(index), 0).run());
  }

  snapshot(reuseBuffer = false): Iterable<Uint8Array> {
    return snapshotPieces(this.keyspace, this.hasTransactions, reuseBuffer);
  }

  checksums(): Iterable<number | null> {
    return sumOfChecksums(this.keyspace, this.hasTransactions);
  }

  /**
   * Drops the old keys first, to save memory. A running watch or backup may still hold them.
   * `check` may throw to refuse the new ones.
   */
  async restore(pieces: Pieces, check?: (keys: Records) => void): Promise<() => void> {
    this.hide();
    this.derivation?.clear();
    this.restoring$.next();
    const format = await this.readSnapshot(pieces);
    check?.(this.opened.keyspace.keys);
    if (!this.isLoading) await this.derive();
    return () => {
      this.format.active = format;
      this.show();
    };
  }

  async load<T>(work: () => Promise<T>, pause: Pause): Promise<T> {
    this.isLoading = true;
    try {
      const result = await work();
      await this.derive(pause);
      return result;
    } finally {
      this.isLoading = false;
    }
  }

  unseen(work: () => void): void {
    const { revision, dropped } = this;
    try {
      this.show();
      work();
      if (this.loaded === null) throw new FileFault();
    } finally {
      this.hide();
      this.revision = revision;
      this.dropped = dropped;
    }
  }

  resume(): void {
    this.show();
  }

  /** The records, also while they are hidden. */
  protected get opened(): Trees {
    return this.inMemory;
  }

  /** Replaces `opened`. Resolves with the active format. */
  protected async readSnapshot(pieces: Pieces): Promise<number> {
    const { keyspace } = (this.inMemory = emptyTrees());
    let { hasTransactions } = this;
    for await (const piece of pieces) hasTransactions = readPiece(keyspace, piece);
    return hasTransactions ? logFormats.transactions : 0;
  }

  protected async runSteps(steps: Iterator<unknown>, pause?: Pause): Promise<void> {
    for (let count = 1; steps.next().done !== true; count += 1) {
      if (count % stepsPerSlice === 0) await pause?.();
    }
  }

  protected show(): void {
    this.current = this.opened.keyspace;
    this.derived = this.opened.derived;
    if (!this.isLoading) this.isShown$.next(true);
  }

  protected hide(): void {
    this.dropped = { size: this.size, bytes: this.bytes };
    this.current = null;
    this.derived = new OrderedMap();
    this.isShown$.next(false);
  }

  private async derive(pause?: Pause): Promise<void> {
    const { keyspace, derived } = this.opened;
    if (this.derivation) await this.runSteps(this.derivation.load(keyspace.keys, derived), pause);
  }

  private get isFollowed(): boolean {
    return !this.isLoading && (this.derivation !== undefined || this.committed$.observed);
  }

  private publish(revision: number, written: readonly Change[]): void {
    if (written.length === 0 || !this.isFollowed) return;
    const { derivation, derived } = this;
    const changes = [...written];
    listening(
      derived,
      (key, old, value) => changes.push({ key, old, value }),
      () => {
        for (const change of written) derivation?.follow(change, derived);
      },
    );
    this.committed$.next({ revision, changes });
  }
}

function emptyTrees(): Trees {
  return { keyspace: new Keyspace(new OrderedMap(), new OrderedMap()), derived: new OrderedMap() };
}
