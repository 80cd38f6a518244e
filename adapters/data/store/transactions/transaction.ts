/**
 * A transaction: checks, and then operations. Lists, counts and leases are transactions, too. One
 * that only reads is a query, and is not logged.
 */
import type { LogIndex } from '../../../../lib/index.js';
import { commandsPerEntry } from '../../../state-machine/internal.js';
import { maxKeyBytes, maxValueBytes } from '../commands.js';
import type { Key, Range } from '../keys.js';
import { onlyKey, toBytes } from '../keys.js';

export const limits = {
  /** Checks and operations. */
  steps: 1024,
  /** Operations on a range or a lease. */
  ranges: 16,
  /** Keys that are listed, and keys that are deleted by range. */
  keys: 10_000,
  /** Of keys and values that are read, and of keys that are deleted by range. */
  bytes: 2 << 20,
  /** Read by a transaction that writes: all nodes keep its result, for a repeated request. */
  keptBytes: 64 << 10,
  keysOfLease: 1000,
  /** All keys of a lease are deleted in one step, and are one event. */
  leasedKeyBytes: 4096,
  /** 100 years. */
  ttlMs: 36_525 * 86_400_000,
};

export interface Check {
  readonly key: Key;
  /** A value, a revision, or null for an absent key. */
  readonly expected: Uint8Array | number | null;
}

export type Operation =
  | { readonly type: 'get' | 'delete'; readonly key: Key }
  /** 0: no time to live, or no lease. */
  | {
      readonly type: 'put';
      readonly key: Key;
      readonly value: Uint8Array;
      readonly ttlMs: number;
      readonly lease: number;
    }
  | {
      readonly type: 'list';
      readonly range: Range;
      readonly limit: number;
      readonly isReversed: boolean;
    }
  /** At a limit, `deleteRange` refuses the transaction, and `deleteSome` leaves the rest. */
  | { readonly type: 'count' | 'deleteRange' | 'deleteSome'; readonly range: Range }
  /** The client chooses the id at random, and no read shows it: it is the right to the lease. */
  | { readonly type: 'grant'; readonly lease: number; readonly ttlMs: number }
  | { readonly type: 'renew' | 'revoke'; readonly lease: number }
  /** Deletes some of the keys that are due. */
  | { readonly type: 'expire' };

export interface Transaction {
  readonly checks: readonly Check[];
  readonly operations: readonly Operation[];
}

export interface StoredEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
  /** 0: never. */
  readonly expiresAt: number;
}

export interface OperationResult {
  /** The keys that were read, counted, written or deleted. */
  readonly count: number;
  /** A limit has cut the range short. */
  readonly hasMore: boolean;
  readonly entries: readonly StoredEntry[];
}

/** Only `committed` has changed anything. */
export type TransactionAnswer =
  | {
      readonly type: 'committed';
      readonly revision: number;
      readonly results: readonly OperationResult[];
    }
  | { readonly type: 'checkFailed'; readonly check: number }
  | { readonly type: 'leaseEnded' }
  | { readonly type: 'overLimit'; readonly text: string };

/** Each command has its own revision. Default: the last one that this log entry can have. */
export function revisionAt(index: LogIndex, offset = commandsPerEntry - 1): number {
  return index * commandsPerEntry + offset;
}

/** Where a watch continues after a revision. */
export function positionAfter(revision: number): { from: LogIndex; offset: number } {
  const next = revision + 1;
  return { from: Math.floor(next / commandsPerEntry), offset: next % commandsPerEntry };
}

export function isReadOnly({ operations }: Transaction): boolean {
  return operations.every(({ type }) => type === 'get' || type === 'list' || type === 'count');
}

/** All keys that it names. */
export function rangesOf({ checks, operations }: Transaction): Range[] {
  return [...checks, ...operations].flatMap((step) => {
    if ('key' in step) return onlyKey(step.key);
    return 'range' in step ? step.range : [];
  });
}

/** Returns which limit a transaction exceeds, or null. */
export function validateTransaction({ checks, operations }: Transaction): string | null {
  const ranges = operations.filter((step) => !('key' in step)).length;
  return (
    validateLength(checks.length + operations.length) ??
    validateSteps('checks', checks) ??
    validateSteps('operations', operations) ??
    beyond('the transaction', ranges, 'ranges', limits.ranges)
  );
}

export function validateLength(steps: number): string | null {
  return beyond('the transaction', steps, 'checks and operations', limits.steps);
}

/** As in `operations[3] (put "a")`. */
export function stepName(list: string, at: number, verb?: string, key?: unknown): string {
  if (verb === undefined) return `${list}[${at}]`;
  if (typeof key !== 'string') return `${list}[${at}] (${verb})`;
  const shown = key.length > 60 ? `${key.slice(0, 60)}…` : key;
  return `${list}[${at}] (${verb} ${JSON.stringify(shown)})`;
}

function validateSteps(list: string, steps: readonly (Check | Operation)[]): string | null {
  for (const [at, step] of steps.entries()) {
    const fault = validateStep(step);
    if (fault === null) continue;
    // Methods such as `list` send one step, and their caller has written no transaction.
    if (steps.length === 1) return fault;
    const key = 'key' in step && new TextDecoder().decode(toBytes(step.key.slice(0, 256)));
    return `${stepName(list, at, 'type' in step ? step.type : 'key', key)}: ${fault}`;
  }
  return null;
}

function validateStep(step: Check | Operation): string | null {
  const name = 'expected' in step ? 'the expected value' : 'the value';
  const value = 'expected' in step ? step.expected : 'value' in step && step.value;
  const leased = 'value' in step && step.lease > 0 ? step.key : '';
  return (
    beyond('the key', 'key' in step ? step.key.length : 0, 'bytes', maxKeyBytes) ??
    beyond('the key of a lease', leased.length, 'bytes', limits.leasedKeyBytes) ??
    beyond(name, value instanceof Uint8Array ? value.length : 0, 'bytes', maxValueBytes) ??
    beyond('the page', 'limit' in step ? step.limit : 0, 'keys', limits.keys) ??
    beyond('the time to live', 'ttlMs' in step ? step.ttlMs : 0, 'ms', limits.ttlMs)
  );
}

function beyond(name: string, amount: number, unit: string, limit: number): string | null {
  return amount <= limit ? null : `${name} has ${amount} ${unit}, and the limit is ${limit}`;
}
