/**
 * Makes a deadline final before the leader has worked through all that are due. If a request meets
 * an overdue key or lease, the leader logs its removal first. Removals are ordinary transactions,
 * so every release applies them alike, and a later leader with a slower clock can't undo them.
 */
import type { Observable } from 'rxjs';
import { defer, finalize, ignoreElements, tap } from 'rxjs';
import type { Receiver } from '../../../clock/internal.js';
import { NotLeader } from '../../../errors.js';
import type { NodeView } from '../../../node/replica/internal.js';
import { PendingRequest } from '../../../state-machine/internal.js';
import type { Store } from '../store.js';
import { decodeCommand } from '../commands.js';
import { toKey } from '../keys.js';
import type { StoredRecord } from '../record.js';
import { expiryOf, keyOf, revisionOf } from '../record.js';
import { decodeTransaction, encodeTransaction, isTransaction } from '../transactions/encoding.js';
import { fetchingSteps, keysPerStep } from '../transactions/execution.js';
import type { Operation, Transaction } from '../transactions/transaction.js';
import { isReadOnly, limits } from '../transactions/transaction.js';

/**
 * A request that exceeds one of these waits for the regular expiry instead. That happens after
 * downtime, when many keys are overdue.
 */
const maxRemovals = 16;
const maxScannedKeys = limits.keys + 1;

interface Request {
  readonly transaction: Transaction;
  /** Its arrival, as a time of day. Later deadlines do not delay it. */
  readonly at: number;
  /** Of a read: its removals are applied. */
  isCleared?: boolean;
  readonly proceed: () => void;
  readonly reject: (error: unknown) => void;
}

/** The entries of earlier leaders must be applied. Both methods may throw a DecodeError. */
export class OverdueGate {
  /** Writes, in their order. The first one waits for the expiry. `Admission` limits both sets. */
  private readonly queue = new Set<Request>();
  /** Requests that wait for the expiry without delaying others. */
  private readonly aside = new Set<Request>();
  /** By lease: the grants and renewals that arrived in time, and are not applied yet. */
  private readonly renewals = new Map<number, { count: number; until: number }>();

  constructor(
    private readonly store: Store,
    private readonly node: NodeView,
  ) {}

  /** Subscribe to it during each leadership. */
  readonly resume$: Observable<never> = defer(() => this.node.tracker.applied$).pipe(
    tap(() => this.resume()),
    finalize(() => this.rejectAll()),
    ignoreElements(),
  );

  /** Calls `log` with the receiver to use, or rejects `receiver`. */
  write<T>(bytes: Uint8Array, receiver: Receiver<T>, log: (receiver: Receiver<T>) => void): void {
    const at = this.store.now();
    if (!isTransaction(bytes) && this.queue.size === 0 && !this.isDue(at)) return log(receiver);
    const transaction = isTransaction(bytes) ? decodeTransaction(bytes) : readsOfCommand(bytes);
    const request: Request = {
      transaction,
      at,
      proceed: () => log(this.trackRenewals(request, receiver)),
      reject: (error) => receiver.reject(error),
    };
    const { operations } = transaction;
    // A renewal that waited could lose its lease.
    const hasTurn =
      this.queue.size === 0 || (operations.length > 0 && operations.every(holdsLease));
    if (hasTurn && this.tryWrite(request)) return;
    (hasTurn && this.isLongDeletion(transaction) ? this.aside : this.queue).add(request);
  }

  /** Resolves `receiver` when the query may be answered. */
  read(query: Uint8Array, isStructured: boolean, receiver: Receiver<unknown>): void {
    const at = this.store.now();
    if (!this.isDue(at)) return receiver.resolve(null);
    const request: Request = {
      transaction: isStructured ? decodeTransaction(query) : readOf(query),
      at,
      proceed: () => receiver.resolve(null),
      reject: (error) => receiver.reject(error),
    };
    const removals = this.removalsFor(request);
    if (removals?.length === 0) return request.proceed();
    // `resume` answers it: in the middle of an entry, the state has no revision.
    this.aside.add(request);
    if (this.node.tracker.leader$.value !== this.node.id) return this.rejectAll();
    if (removals === null) return;
    let missing = removals.length;
    const resolve = (): void => {
      missing -= 1;
      request.isCleared = missing === 0;
    };
    // If one is refused, the read waits for the regular expiry.
    this.log(removals, { resolve, reject: () => undefined });
  }

  /** False: it has to wait. */
  private tryWrite(request: Request): boolean {
    const removals = this.removalsFor(request);
    if (removals === null) return false;
    this.queue.delete(request);
    const refusals: unknown[] = [];
    // The write follows them in the log, so it need not wait for their commit.
    this.log(removals, { resolve: () => undefined, reject: (error) => refusals.push(error) });
    if (refusals.length > 0) request.reject(refusals[0]);
    else proceed(request);
    return true;
  }

  private log(removals: readonly Transaction[], receiver: Receiver<unknown>): void {
    for (const removal of removals) {
      const command = encodeTransaction(removal, this.store.now());
      this.node.log.requests.dispatch({ requestId: null, command }, receiver);
    }
  }

  private resume(): void {
    for (const request of this.aside) {
      if (request.isCleared !== true && this.isDue(request.at)) continue;
      this.aside.delete(request);
      proceed(request);
    }
    for (const request of this.queue) if (!this.tryWrite(request)) break;
  }

  private rejectAll(): void {
    const waiting = [...this.aside, ...this.queue];
    this.aside.clear();
    this.queue.clear();
    for (const { reject } of waiting) reject(new NotLeader(this.node.tracker.leader$.value));
  }

  /** Throws a NotApplied while the deadlines are not loaded. */
  private isDue(at: number): boolean {
    const next = this.store.keyspace.nextDeadline;
    // The clock may have been set back since.
    return next <= at && next <= this.store.now();
  }

  /** It takes several requests, so other writes can come in between anyway. */
  private isLongDeletion({ operations: [step] }: Transaction): boolean {
    return step?.type === 'deleteSome' && this.store.keys.count(step.range) > keysPerStep;
  }

  /** Removes all overdue keys and leases that the request would see. Null: too much work. */
  private removalsFor({ transaction, at }: Request): Transaction[] | null {
    if (!this.isDue(at)) return [];
    const keys = this.store.keys.heads;
    const removals = new Map<string | number, Transaction>();
    const removesLease = (lease: number): boolean => {
      if (!this.hasEnded(lease, at)) return false;
      removals.set(lease, { checks: [], operations: [{ type: 'revoke', lease }] });
      return true;
    };
    const removes = (record: StoredRecord): boolean => {
      const expiry = expiryOf(record);
      if (expiry < 0) return removesLease(-expiry);
      if (expiry === 0 || expiry > at) return false;
      const key = keyOf(record);
      // The check protects a newer value that is logged, but not applied yet.
      const checks = [{ key, expected: revisionOf(record) }];
      removals.set(key, { checks, operations: [{ type: 'delete', key }] });
      return true;
    };
    let scanned = 0;
    for (const step of fetchingSteps(keys, [...transaction.checks, ...transaction.operations])) {
      if ('lease' in step && step.lease > 0) removesLease(step.lease);
      const record = 'key' in step && !('value' in step) ? keys.get(step.key) : null;
      if (record !== null) removes(record);
      if (!('range' in step)) continue;
      let wanted = keysSeenBy(step, transaction);
      for (const each of keys.scan(step.range, step.type === 'list' && step.isReversed)) {
        scanned += 1;
        if (scanned > maxScannedKeys || removals.size > maxRemovals) return null;
        if (!removes(each)) wanted -= 1;
        if (wanted === 0) break;
      }
    }
    return removals.size > maxRemovals ? null : [...removals.values()];
  }

  private hasEnded(lease: number, at: number): boolean {
    const deadline = this.store.keyspace.deadlineOfLease(lease) ?? Infinity;
    return Math.max(deadline, this.renewals.get(lease)?.until ?? 0) <= at;
  }

  private trackRenewals<T>({ transaction, at }: Request, receiver: Receiver<T>): Receiver<T> {
    const { store, renewals } = this;
    return transaction.operations.filter(holdsLease).reduce((next, step) => {
      const { lease } = step;
      if (step.type !== 'grant' && this.hasEnded(lease, at)) return next;
      const ttlMs = step.type === 'grant' ? step.ttlMs : store.keyspace.ttlOf(lease);
      const pending = renewals.get(lease) ?? { count: 0, until: 0 };
      pending.count += 1;
      pending.until = Math.max(pending.until, store.now() + (ttlMs ?? Infinity));
      renewals.set(lease, pending);
      const release = (): void => {
        pending.count -= 1;
        if (pending.count === 0) renewals.delete(lease);
      };
      return new PendingRequest({ release }, 0, next);
    }, receiver);
  }
}

/** An exception must fail this request, and not the duty. */
function proceed(request: Request): void {
  try {
    request.proceed();
  } catch (error) {
    request.reject(error);
  }
}

function holdsLease(step: Operation): step is Extract<Operation, { lease: number }> {
  return step.type === 'grant' || step.type === 'renew';
}

/** One more than it takes, for `hasMore`. An earlier deletion can move a page anywhere. */
function keysSeenBy(step: Operation, transaction: Transaction): number {
  if (step !== transaction.operations[0] && !isReadOnly(transaction)) return Infinity;
  if (step.type === 'list') return step.limit + 1;
  return step.type === 'deleteSome' ? keysPerStep + 1 : Infinity;
}

function readOf(key: Uint8Array): Transaction {
  return { checks: [], operations: [{ type: 'get', key: toKey(key) }] };
}

function readsOfCommand(bytes: Uint8Array): Transaction {
  const { type, key, condition } = decodeCommand(bytes);
  return type === 'put' && condition === null ? { checks: [], operations: [] } : readOf(key);
}
