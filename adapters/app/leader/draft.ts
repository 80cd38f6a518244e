/** One run of a command, on the applied state plus the writes that the leader has proposed. */
import type { Key, Range } from '../../key-value/engine/keys.js';
import { bytesPerKey } from '../../key-value/engine/ordered-map.js';
import { scanWith } from '../../key-value/engine/overlay.js';
import type { Fields, StoredRecord } from '../../key-value/engine/records.js';
import { headBytes, noValue, toRecord } from '../../key-value/engine/records.js';
import type { Tree } from '../../key-value/engine/tree.js';
import type { Operation } from '../../key-value/transactions/transaction.js';
import type { AppState } from '../data/app-state.js';
import { isIndexKey } from '../data/layout.js';
import { Reader } from '../data/reader.js';
import { codes } from '../errors.js';

/** A write that is not applied yet. */
export class Write {
  private encoded: StoredRecord | undefined;

  constructor(
    readonly key: Key,
    readonly fields: Fields | null,
    /** The write that this one hides, while it may still be undone. */
    public hidden: Write | undefined,
  ) {}

  get record(): StoredRecord | null {
    return this.fields && (this.encoded ??= toRecord(this.fields));
  }
}

export type PendingWrites = Tree<{ readonly record: StoredRecord | null }>;

/** They leave room in a transaction of the store for the records of rxraft. */
const maxWritten = { records: 1000, bytes: 1536 << 10 };

export const storeIsFull = 'the store is full: delete records, or raise maxStateBytes';

export class Draft extends Reader {
  /** With the entries of indexes. */
  readonly writes: Write[] = [];
  /** What the writes add to the state at most. */
  bytes = 0;
  private written: { records: number; bytes: number } | null = null;

  /** `freeBytes`: of the budget. */
  constructor(
    state: AppState,
    private readonly pending: PendingWrites,
    readonly now: number,
    readonly freeBytes: number,
  ) {
    super(state);
  }

  /** Undoes the writes of the work if it throws, or if they do not fit. */
  override run<T>(name: string, maxCost: number, work: () => T): T {
    const { length } = this.writes;
    this.written = { records: 0, bytes: 0 };
    try {
      const result = super.run(name, maxCost, work);
      if (this.bytes <= this.freeBytes || this.growth() <= Math.max(this.freeBytes, 0))
        return result;
      return this.fail(codes.full, storeIsFull);
    } catch (error) {
      this.undo(length);
      throw error;
    } finally {
      this.written = null;
    }
  }

  override count(range: Range): number {
    const map = this.state.mapOf(range.start);
    let count = super.count(range);
    this.pending.forRange(range.start, range.end, false, (key, { record }) => {
      count += Number(record !== null) - Number(map.get(key) !== null);
    });
    return count;
  }

  override write(key: Key, fields: Fields | null): void {
    const { written, pending } = this;
    const size = key.length + (fields?.value ?? noValue).length;
    this.charge(0);
    if (written !== null && !isIndexKey(key)) {
      const { records, bytes } = maxWritten;
      written.records += 1;
      written.bytes += size;
      if (written.records > records || written.bytes > bytes) {
        const rule = `a command writes at most ${records} records and ${bytes} bytes`;
        this.fail(codes.limit, `${rule}: schedule another one for the rest`);
      }
    }
    const write = new Write(key, fields, pending.get(key) as Write | undefined);
    this.writes.push(write);
    pending.set(key, write);
    if (fields !== null) this.bytes += bytesPerKey + size;
  }

  /** `expiry`: a time of day, or 0. */
  put(key: Key, value: Uint8Array, expiry = 0): void {
    this.write(key, { key, value, revision: 0, expiry });
  }

  /** Undoes all but this many writes. */
  undo(kept = 0): void {
    for (const { key, fields, hidden } of this.writes.splice(kept).reverse()) {
      if (fields !== null) this.bytes -= bytesPerKey + key.length + fields.value.length;
      if (hidden === undefined) this.pending.delete(key);
      else this.pending.set(key, hidden);
    }
  }

  /** The writes for the log. They can't be undone afterwards. */
  finish(): Operation[] {
    const operations: Operation[] = [];
    for (const write of this.writes) {
      const { key, fields } = write;
      write.hidden = undefined;
      if (isIndexKey(key)) continue;
      const ttlMs = fields?.expiry ? fields.expiry - this.now : 0;
      operations.push(
        fields
          ? { type: 'put', key, value: fields.value, ttlMs, lease: 0 }
          : { type: 'delete', key },
      );
    }
    return operations;
  }

  protected override find(key: Key): StoredRecord | null {
    const write = this.pending.get(key);
    return write === undefined ? super.find(key) : write.record;
  }

  protected override scan(range: Range, isReversed: boolean): Iterable<StoredRecord> {
    return scanWith(this.pending, this.state.mapOf(range.start), range, isReversed);
  }

  /** What the writes add to the state, less what they replace. */
  growth(): number {
    const sizeOf = (record: StoredRecord | null): number =>
      record === null ? 0 : record.length - headBytes + bytesPerKey;
    let growth = 0;
    for (const { key, record, hidden } of this.writes) {
      growth += sizeOf(record) - sizeOf(hidden ? hidden.record : super.find(key));
    }
    return growth;
  }
}
