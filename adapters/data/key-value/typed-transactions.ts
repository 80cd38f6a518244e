/** Transactions as users write them, with their own types of keys and values. */
import type { Codec } from '../../codec/index.js';
import { NotApplied } from '../../errors.js';
import type {
  Check,
  Key as StoredKey,
  Operation,
  OperationResult,
  Range,
  StoredEntry,
  Transaction,
} from '../store/internal.js';
import {
  allKeys,
  intersect,
  keyAfter,
  stepName,
  toKey,
  validateLength,
  withPrefix,
} from '../store/internal.js';
import {
  bytesOf,
  isStale,
  positive,
  refuse,
  requireBounds,
  requireFields,
  TooLarge,
  ttlOf,
} from './input.js';

/** Convert keys and values to bytes, and back. */
export interface KeyValueCodecs<Key, Value> {
  readonly keys: Codec<Key>;
  readonly values: Codec<Value>;
}

/** The keys with this prefix, from `start` to before `end`, in the order of their bytes. */
export interface KeyRange<Key> {
  readonly prefix?: Key | undefined;
  readonly start?: Key | undefined;
  readonly end?: Key | undefined;
  /** Allows an empty `prefix` or `start`, and in a read an undefined bound. The others apply. */
  readonly all?: true;
}

/** Needs a bound, or `all`. */
export type RangeToDelete<Key> = KeyRange<Key>;

export interface ListOptions<Key> extends KeyRange<Key> {
  /** Begins with the highest key. Default false. */
  readonly reverse?: boolean | undefined;
  /** At most 10,000. A page also ends at 2 MiB. Default 1,000. */
  readonly limit?: number | undefined;
  /** Of the previous page. Default: the first page. */
  readonly cursor?: string | null | undefined;
}

export interface Entry<Key, Value> {
  readonly key: Key;
  readonly value: Value;
  /** Of the last change of the key. Revisions grow, with gaps. */
  readonly revision: number;
  /** As `Date.now()`. Only if the key has a time to live or a lease. */
  readonly expiresAt?: number;
}

export interface Page<Key, Value> {
  readonly entries: readonly Entry<Key, Value>[];
  /** Null: this is the last page. */
  readonly cursor: string | null;
}

export interface Lease {
  /** Keep it secret: it allows to end the lease. */
  readonly id: number;
}

/**
 * Give one of them at most. A put without them removes the expiry of its key. Keys expire early if
 * the leader's clock jumps ahead, and late if it jumps back. Watches and stale reads show an
 * expired key until its deletion is committed.
 */
export interface PutOptions {
  /** Deletes the key after this time. Default: never. */
  readonly ttlMs?: number | undefined;
  /** Deletes the key when this lease ends. Default: none. */
  readonly lease?: Lease | undefined;
}

/** Undefined stands for an absent key. */
export type TransactionCheck<Key, Value> =
  | { readonly key: Key; readonly value: Value | undefined }
  | { readonly key: Key; readonly revision: number | undefined }
  | { readonly key: Key; readonly absent: true };

export type TransactionOperation<Key, Value> =
  | { readonly get: Key }
  | ({ readonly put: Key; readonly value: Value } & PutOptions)
  | { readonly delete: Key }
  | { readonly list: ListOptions<Key> }
  | { readonly count: KeyRange<Key> }
  | { readonly deleteRange: RangeToDelete<Key> };

export interface TransactionRequest<
  Key,
  Value,
  Steps = readonly TransactionOperation<Key, Value>[],
> {
  readonly checks?: readonly TransactionCheck<Key, Value>[];
  /** Run in this order if all checks hold. Each sees the changes of those before it. */
  readonly operations: Steps;
}

/** An entry for `get`, a page for `list`, and the number of keys for the others. */
export type ResultOf<Key, Value, Step> = Step extends { readonly get: unknown }
  ? Entry<Key, Value> | undefined
  : Step extends { readonly list: unknown }
    ? Page<Key, Value>
    : number;

export type TransactionResult<Key, Value, Steps> =
  | {
      readonly outcome: 'done';
      readonly revision: number;
      readonly results: { readonly [At in keyof Steps]: ResultOf<Key, Value, Steps[At]> };
    }
  /** Nothing was changed. `failedCheck` counts from 0. */
  | { readonly outcome: 'conflict'; readonly failedCheck: number };

const bounds = ['prefix', 'start', 'end', 'all'];
const readFields = [...bounds, 'consistency'];
const verbs = ['get', 'put', 'delete', 'list', 'count', 'deleteRange'];

/** Throws a NotApplied for invalid input, which may be any JSON: a typo must not drop a check. */
export class TypedTransactions<Key, Value> {
  constructor(private readonly codecs: KeyValueCodecs<Key, Value>) {}

  /** It is stale if all its steps ask for that. */
  request(given: TransactionRequest<Key, Value>): {
    readonly type: 'transaction';
    readonly transaction: Transaction;
    readonly stale: boolean;
  } {
    const transaction = this.transaction(given);
    const wishes = eachStep('operations', given.operations, (step) =>
      'list' in step ? isStale(step.list) : 'count' in step && isStale(step.count),
    );
    const stale = wishes.length > 0 && !wishes.includes(false) && transaction.checks.length === 0;
    return { type: 'transaction', transaction, stale };
  }

  transaction(request: TransactionRequest<Key, Value>): Transaction {
    requireFields(request, 'a transaction', ['checks', 'operations']);
    const { checks = [], operations } = request;
    if (![checks, operations].every(Array.isArray)) refuse('checks and operations must be arrays');
    const fault = validateLength(checks.length + operations.length);
    if (fault !== null) throw new TooLarge(fault);
    return {
      checks: eachStep('checks', checks, (check) => this.check(check)),
      operations: eachStep('operations', operations, (step) => this.operation(step)),
    };
  }

  operation(step: TransactionOperation<Key, Value>): Operation {
    const verb = verbs.find((each) => each in Object(step));
    if (verb === undefined) refuse(`an operation has one of ${verbs.join(', ')}`);
    requireFields(step, verb, verb === 'put' ? [verb, 'value', 'ttlMs', 'lease'] : [verb]);
    if ('get' in step) return { type: 'get', key: this.key(step.get) };
    if ('delete' in step) return { type: 'delete', key: this.key(step.delete) };
    if ('list' in step) return this.list(step.list);
    if ('count' in step) return { type: 'count', range: this.range(step.count, readFields) };
    if ('deleteRange' in step)
      return { type: 'deleteRange', range: this.rangeToDelete(step.deleteRange) };
    return {
      type: 'put',
      key: this.key(step.put),
      value: this.value(step.value),
      ...expiryIn(step),
    };
  }

  rangeToDelete(given: RangeToDelete<Key>): Range {
    requireFields(given, 'a range', bounds);
    const fields = Object.values(given);
    if (fields.length === 0 || fields.includes(undefined)) {
      refuse('give the prefix, start or end of the keys to delete, or all: true, and no undefined');
    }
    return this.range(given);
  }

  /** Throws a DecodeError if a codec does. */
  result(
    { type }: Operation,
    result: OperationResult,
  ): Entry<Key, Value> | Page<Key, Value> | number | undefined {
    if (type === 'get') return this.page(result).entries[0];
    return type === 'list' ? this.page(result) : result.count;
  }

  page({ hasMore, entries }: OperationResult): Page<Key, Value> {
    const last = entries.at(-1);
    const cursor = hasMore && last ? cursorOf(toKey(last.key)) : null;
    return { entries: entries.map((entry) => this.entry(entry)), cursor };
  }

  private entry({ key, value, revision, expiresAt }: StoredEntry): Entry<Key, Value> {
    const { keys, values } = this.codecs;
    const entry = { key: keys.decode(key), value: values.decode(value), revision };
    return expiresAt === 0 ? entry : { ...entry, expiresAt };
  }

  private check(check: TransactionCheck<Key, Value>): Check {
    requireFields(check, 'a check', ['key', 'value', 'revision', 'absent']);
    const isAbsent: unknown = 'absent' in check ? check.absent : true;
    if (!('key' in check) || Object.keys(check).length !== 2 || isAbsent !== true) {
      refuse('a check has a key, and one of value, revision and absent: true');
    }
    const key = this.key(check.key);
    if ('value' in check && check.value !== undefined) {
      return { key, expected: this.value(check.value) };
    }
    const hasRevision = 'revision' in check && check.revision !== undefined;
    return { key, expected: hasRevision ? positive(check.revision, 'the revision') : null };
  }

  private list(options: ListOptions<Key>): Operation {
    let range = this.range(options, [...readFields, 'reverse', 'limit', 'cursor']);
    const { reverse: isReversed = false, limit = 1000, cursor = null } = options;
    if (typeof isReversed !== 'boolean') refuse('reverse must be true or false');
    if (cursor !== null) {
      const last = keyOfCursor(cursor);
      const rest = isReversed ? { end: last } : { start: keyAfter(last) };
      range = intersect(range, { ...allKeys, ...rest });
    }
    return { type: 'list', range, limit: positive(limit, 'the limit'), isReversed };
  }

  private range(range: KeyRange<Key>, fields = bounds): Range {
    requireFields(range, 'a range', fields);
    requireBounds(range, (key: Key) => this.key(key));
    const { prefix, start, end } = range;
    return intersect(prefix === undefined ? allKeys : withPrefix(this.key(prefix)), {
      start: start === undefined ? allKeys.start : this.key(start),
      end: end === undefined ? allKeys.end : this.key(end),
    });
  }

  private key(key: Key): StoredKey {
    return toKey(bytesOf(this.codecs.keys, key, 'key'));
  }

  private value(value: Value): Uint8Array {
    return bytesOf(this.codecs.values, value, 'value');
  }
}

/** Throws a NotApplied. */
export function expiryIn({ ttlMs, lease }: PutOptions): { ttlMs: number; lease: number } {
  if (ttlMs !== undefined && lease !== undefined) refuse('give ttlMs or lease, not both');
  return {
    ttlMs: ttlMs === undefined ? 0 : ttlOf(ttlMs),
    lease: lease === undefined ? 0 : positive(lease?.id, 'the id of the lease'),
  };
}

/** A refusal names its step. */
function eachStep<Step, T>(list: string, steps: readonly Step[], convert: (step: Step) => T): T[] {
  return Array.from(steps, (step, at) => {
    try {
      return convert(step);
    } catch (cause) {
      if (!(cause instanceof NotApplied)) throw cause;
      const fields = Object(step) as Record<string, unknown>;
      const verb = [...verbs, 'key'].find((each) => each in fields);
      throw new NotApplied(`${stepName(list, at, verb, verb && fields[verb])}: ${cause.message}`, {
        cause,
      });
    }
  });
}

/** Needs no escaping in a URL, and is never empty. */
export function cursorOf(key: StoredKey): string {
  return `k${btoa(key).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
}

export function keyOfCursor(cursor: unknown): StoredKey {
  if (typeof cursor !== 'string' || !/^k[\w-]*$/.test(cursor) || cursor.length % 4 === 2) {
    refuse('the cursor is invalid: give that of the previous page');
  }
  return atob(cursor.slice(1).replaceAll('-', '+').replaceAll('_', '/'));
}
