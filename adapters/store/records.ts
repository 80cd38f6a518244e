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
  /** False: there is no such key. */
  delete(key: Key): boolean;
  /** Nothing may change while this is read. */
  scan(range: Range, isReversed?: boolean): Generator<StoredRecord, void>;
  count(range: Range): number;
}

/** Called before a change, with the record that it replaces. That record stays valid. */
export type Listener = (key: Key, old: StoredRecord | null, value: Uint8Array | null) => void;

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
