/** The contract for what holds records. `recordsAcceptance` has it as tests. */
import type { Key, Range } from './keys.js';
import type { Fields, StoredRecord } from './record.js';

/**
 * Records in the order of their keys. All methods are synchronous, because a transaction is applied
 * in one step. The records that they return are valid until the next change.
 */
export interface Records {
  readonly size: number;
  /** Keys and values, and `bytesPerKey` for each record. It is the same for each implementation. */
  readonly bytes: number;
  readonly listeners: Set<Listener>;
  get(key: Key): StoredRecord | null;
  /** Copies the value. Returns the expiry of the record that it replaces, or 0. */
  set(fields: Fields): number;
  /**
   * For loading: copies the records into full pages, and calls no listener. Their keys must ascend,
   * and be above all keys that it has ever had.
   */
  append(records: readonly StoredRecord[]): void;
  /** False: there is no such key. */
  delete(key: Key): boolean;
  /** Nothing may change while this is read. */
  scan(range: Range, isReversed?: boolean): Generator<StoredRecord, void>;
  count(range: Range): number;
  readonly heads: Heads;
  /** Undoes a change in the same step, with the `old` of a listener. Default: `set`. */
  putBack?(old: StoredRecord): void;
  /** All records as they are now, without keeping old ones in memory. Default: a `FrozenRange`. */
  freeze?(): Frozen;
  /**
   * Begins a step of a long job. The function tells whether it must end early, because reads wait
   * for a disk. Default: it never does.
   */
  beginStep?(maxMs?: number): () => boolean;
  /**
   * Yields the items to a loop that gets their keys. When the loop has waited for a disk, this
   * loads the records of the next items together. Null: the item has no key.
   */
  fetchAhead?<T>(items: Iterable<T>, keyOfItem: (item: T) => Key | null): Iterable<T>;
}

/** Reads records without loading long values. Only their key, revision and expiry are valid. */
export type Heads = Pick<Records, 'get' | 'scan' | 'fetchAhead'>;

/** Records as they were at one moment. */
export interface Frozen {
  readonly isRead: boolean;
  next(maxCount: number): StoredRecord[];
  release(): void;
}

/** Called before a change, with the record that it replaces. That record stays valid. */
export interface Listener {
  (key: Key, old: StoredRecord | null, value: Uint8Array | null): void;
  /** False: `old` may be one of the `Heads`. Default true. */
  readonly needsValue?: (key: Key) => boolean;
}

/** What a record counts beyond its key and value. */
export const bytesPerKey = 32;

/** Calls `listener` for each change that `work` makes. */
export function listening<T>({ listeners }: Records, listener: Listener, work: () => T): T {
  listeners.add(listener);
  try {
    return work();
  } finally {
    listeners.delete(listener);
  }
}
