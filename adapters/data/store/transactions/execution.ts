/** Runs one transaction on the store, completely or not at all. */
import type { Change } from '../commit.js';
import type { Key, Range } from '../keys.js';
import type { StoredRecord } from '../record.js';
import { fieldsOf, keyBytesOf, keyOf, revisionOf, valueOf } from '../record.js';
import type { Keyspace } from '../engine/keyspace.js';
import { timerBytes } from '../engine/keyspace.js';
import type { Heads, Listener, Records } from '../records.js';
import { bytesPerKey, listening } from '../records.js';
import type {
  Check,
  Operation,
  OperationResult,
  StoredEntry,
  Transaction,
  TransactionAnswer,
} from './transaction.js';
import { isReadOnly, limits } from './transaction.js';

/** Keeps the step of a long deletion at a few milliseconds. */
export const keysPerStep = 1000;

type Refusal = Extract<TransactionAnswer, { type: 'leaseEnded' | 'overLimit' }>;

export class Execution {
  /** Of the keys. Empty unless the transaction is committed. */
  readonly changes: Change[] = [];
  private readonly timerChanges: Change[] = [];
  private readonly changed = { records: 0, keyBytes: 0 };
  private readonly isReadOnly: boolean;
  private readonly read = { keys: 0, bytes: 0 };
  private readonly deleted = { keys: 0, bytes: 0 };

  /** `isFollowed`: `changes` needs the old values. */
  constructor(
    private readonly store: Keyspace,
    private readonly transaction: Transaction,
    private readonly revision: number,
    private readonly now: number,
    private readonly isFollowed = true,
  ) {
    this.isReadOnly = isReadOnly(transaction);
  }

  /** The entries of the answer are valid until the next change. */
  run(): TransactionAnswer {
    const { store, transaction } = this;
    const { checks } = transaction;
    for (const each of this.isReadOnly ? fetchingSteps(store.keys.heads, checks) : checks) {
      if (!holds(each, store)) return { type: 'checkFailed', check: checks.indexOf(each) };
    }
    if (this.isReadOnly) return this.runOperations();
    const answer = listening(store.keys, this.noting(this.changes), () =>
      listening(store.timers, this.noting(this.timerChanges), () => this.runOperations()),
    );
    if (answer.type === 'committed') return answer;
    undo(store.keys, this.changes.splice(0));
    undo(store.timers, this.timerChanges);
    return answer;
  }

  private noting(changes: Change[]): Listener {
    const listener: Listener = (key, old, value) => {
      changes.push({ key, old, value });
      this.changed.records += 1;
      this.changed.keyBytes += key.length;
    };
    return Object.assign(listener, { needsValue: () => this.isFollowed });
  }

  private runOperations(): TransactionAnswer {
    const results: OperationResult[] = [];
    const { operations } = this.transaction;
    // `readAhead` has loaded the pages of a write.
    const steps = this.isReadOnly ? fetchingSteps(this.store.keys, operations) : operations;
    for (const operation of steps) {
      const result = this.runOne(operation);
      if ('type' in result) return result;
      results.push(result);
    }
    return { type: 'committed', revision: this.revision, results };
  }

  private runOne(step: Operation): OperationResult | Refusal {
    const { store, now } = this;
    switch (step.type) {
      case 'get': {
        const record = store.keys.get(step.key);
        return this.list(record === null ? [] : [record], 1);
      }
      case 'list':
        return this.list(store.keys.scan(step.range, step.isReversed), step.limit);
      case 'count':
        return counted(store.keys.count(step.range));
      case 'put':
        return this.put(step);
      case 'delete':
        return counted(Number(store.delete(step.key)));
      case 'deleteSome':
      case 'deleteRange':
        return this.deleteRange(step.range, step.type === 'deleteSome');
      case 'grant':
      case 'renew': {
        const ttlMs = step.type === 'grant' ? step.ttlMs : store.ttlOf(step.lease);
        if (ttlMs === null) return { type: 'leaseEnded' };
        store.hold(step.lease, ttlMs, now);
        return counted(0);
      }
      case 'revoke':
        store.revoke(step.lease);
        return counted(0);
      case 'expire':
        // A key has a second record, for its deadline.
        while (this.changed.records < 2 * keysPerStep && this.changed.keyBytes < 2 * limits.bytes) {
          if (!store.expireNext(now)) break;
        }
        return counted(0);
    }
  }

  private put(step: Extract<Operation, { type: 'put' }>): OperationResult | Refusal {
    const { store, revision } = this;
    const { key, value, ttlMs, lease } = step;
    if (lease > 0 && store.ttlOf(lease) === null) return { type: 'leaseEnded' };
    store.put({ key, value, revision, expiry: lease > 0 ? -lease : ttlMs && this.now + ttlMs });
    if (lease === 0 || store.keysOfLease(lease) <= limits.keysOfLease) return counted(1);
    return overLimit(`a lease holds at most ${limits.keysOfLease} keys: take another one`);
  }

  private list(records: Iterable<StoredRecord>, limit: number): OperationResult | Refusal {
    const { read, store } = this;
    const maxBytes = this.isReadOnly ? limits.bytes : limits.keptBytes;
    const entries: StoredEntry[] = [];
    for (const stored of records) {
      const isFull = read.keys === limits.keys || read.bytes + stored.length > maxBytes;
      if (entries.length === limit || (isFull && entries.length > 0 && this.isReadOnly)) {
        return { count: entries.length, hasMore: true, entries };
      }
      if (isFull) {
        const kind = this.isReadOnly ? 'a transaction' : 'a transaction that writes';
        const rule = `${kind} reads at most ${limits.keys} keys and ${maxBytes} bytes`;
        return overLimit(`${rule}: read them before it, and check their revisions`);
      }
      read.keys += 1;
      read.bytes += stored.length;
      const record = this.isReadOnly ? stored : stored.slice();
      const [key, value] = [keyBytesOf(record), valueOf(record)];
      entries.push({
        key,
        value,
        revision: revisionOf(record),
        expiresAt: store.deadlineOf(record),
      });
    }
    return { count: entries.length, hasMore: false, entries };
  }

  private deleteRange(range: Range, mayLeaveSome: boolean): OperationResult | Refusal {
    const { deleted, store } = this;
    const keys: Key[] = [];
    let hasMore = false;
    for (const record of store.keys.heads.scan(range)) {
      const key = keyOf(record);
      deleted.keys += 1;
      deleted.bytes += key.length;
      hasMore = deleted.keys > (mayLeaveSome ? keysPerStep : limits.keys);
      hasMore ||= deleted.bytes > limits.bytes;
      if (hasMore) break;
      keys.push(key);
    }
    if (hasMore && !mayLeaveSome) {
      const rule = `a transaction deletes at most ${limits.keys} keys of ${limits.bytes} bytes`;
      return overLimit(`${rule} together: delete the range outside of it`);
    }
    for (const key of keys) store.delete(key);
    return { count: keys.length, hasMore, entries: [] };
  }
}

/** Yields the steps to a loop that gets their keys. See `Records.fetchAhead`. */
export function fetchingSteps<Step extends Check | Operation>(
  records: Heads,
  steps: readonly Step[],
): Iterable<Step> {
  if (steps.length < 3 || records.fetchAhead === undefined) return steps;
  return records.fetchAhead(steps, (step: Check | Operation) => ('key' in step ? step.key : null));
}

export function holds({ key, expected }: Check, store: Keyspace): boolean {
  const hasValue = expected !== null && typeof expected !== 'number';
  const record = (hasValue ? store.keys : store.keys.heads).get(key);
  if (record === null || expected === null) return record === expected;
  if (typeof expected === 'number') return revisionOf(record) === expected;
  const value = valueOf(record);
  let at = 0;
  while (at < value.length && value[at] === expected[at]) at += 1;
  return at === value.length && at === expected.length;
}

/** The bytes that a transaction adds to the store, if all its keys are new. */
export function growthOf({ operations }: Transaction): number {
  let bytes = 0;
  for (const step of operations) {
    if (step.type === 'grant') bytes += timerBytes.lease;
    if (step.type !== 'put') continue;
    bytes += bytesPerKey + step.key.length + step.value.length;
    if (step.ttlMs > 0 || step.lease > 0) bytes += timerBytes.key + step.key.length;
  }
  return bytes;
}

function undo(records: Records, changes: Change[]): void {
  for (const { key, old } of changes.reverse()) {
    if (old === null) records.delete(key);
    else if (records.putBack) records.putBack(old);
    else records.set(fieldsOf(old));
  }
}

function counted(count: number): OperationResult {
  return { count, hasMore: false, entries: [] };
}

function overLimit(text: string): Refusal {
  return { type: 'overLimit', text };
}
