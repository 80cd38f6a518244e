/** One job of the leader, on the applied state plus the writes that the leader has proposed. */
import type { Fields, Key, Range, StoredRecord } from '../../store/internal.js';
import {
  addedBy,
  bytesPerKey,
  headBytes,
  noValue,
  scanWith,
  toRecord,
  valueOf,
} from '../../store/internal.js';
import type { AppState } from '../data/app-state.js';
import type { TableLayout } from '../data/layout.js';
import { isIndexKey, ownKeys } from '../data/layout.js';
import { Reader } from '../data/reader.js';
import { AppError, codes } from '../wire/errors.js';
import { randomId } from '../wire/frames.js';
import type { Deletion } from './triggers/dependents.js';
import type { TriggerReporting } from './triggers/trigger-queue.js';
import { TriggerQueue } from './triggers/trigger-queue.js';
import type { Resize } from './commands/login-reserve.js';
import { loginReserveOf } from './commands/login-reserve.js';
import type { PendingWrites } from './pending-writes.js';
import type { NewId } from './background/timer-ids.js';
import type { TriggerScope } from './triggers/trigger-modes.js';

/** A write that is not applied yet. */
export class Write {
  /** The same transaction writes its key again, so it is not logged. */
  isReplaced = false;
  private encoded: StoredRecord | undefined;

  constructor(
    readonly key: Key,
    readonly fields: Fields | null,
    /** The write that this one hides, while it may still be undone. */
    public hidden: Write | undefined,
  ) {}

  get size(): number {
    return this.key.length + (this.fields?.value ?? noValue).length;
  }

  get record(): StoredRecord | null {
    return this.fields && (this.encoded ??= toRecord(this.fields));
  }
}

interface RecordChange {
  readonly key: Key;
  readonly before: StoredRecord | null;
  readonly after: StoredRecord | null;
}

/** The records of one run of the app's code. */
interface Written {
  readonly last: Map<Key, Write>;
  bytes: number;
  /** The bytes of the replaced writes. */
  again: number;
  /** The bytes of the stored records that it overwrites. */
  overwritten: number;
  /** The changes in indexes on lists. */
  entries: number;
  /** It deletes a record of a table with triggers. */
  hasReserve?: true;
}

/** A job begins no further run beyond this. With the largest run, it still fits a transaction. */
const large = { writes: 300, bytes: 128 << 10 };

/** They leave room in a transaction of the store for the records of rxraft. */
export const maxWritten = { records: 1000, bytes: 1536 << 10 };

/** Each node applies them in one step. */
const maxListEntries = 20_000;

/** A replaced write stays in memory until the commit, and counts `rewriteBytes` beyond its size. */
const maxRewrittenBytes = 64 << 20;
const rewriteBytes = 1 << 10;

/** Each node on disk loads them in one step. */
const maxOverwrittenBytes = 64 << 20;

/** Of the budget. The triggers of a delete may add more than it frees, even in a full store. */
const deleteReserve = 1 / 16;

export function storeIsFull({ store }: AppState): string {
  return `the store is full: delete records, ${store.remedy}`;
}

export class Draft extends Reader {
  override readonly canWrite = true;
  /** With the entries of indexes. */
  readonly writes: Write[] = [];
  /** What the writes add to the state at most. */
  bytes = 0;
  /** What they add to the log at most. */
  loggedBytes = 0;
  /** Makes the ids of the timers that the current run and its triggers set. */
  newId: NewId = randomId;
  /** Of the command that runs. */
  user: unknown = null;
  /** Set while an import or a migration writes. */
  triggerScope: TriggerScope | null = null;
  /** A login sets it just before it deletes a user, for the triggers of that delete. */
  deletion: Deletion | null = null;
  private triggers: TriggerQueue | null = null;
  private hasRunTriggers = false;
  private readonly splits = [0];
  private written: Written | null = null;

  /** `freeBytes`: of the budget. */
  constructor(
    state: AppState,
    private readonly pending: PendingWrites,
    readonly now: number,
    readonly freeBytes: number,
    private readonly reporting: TriggerReporting,
  ) {
    super(state);
  }

  /** What is left of the budget at least. */
  get room(): number {
    return this.freeBytes - this.bytes;
  }

  get isLarge(): boolean {
    return this.writes.length >= large.writes || this.loggedBytes >= large.bytes;
  }

  /** Undoes the writes of the work if it throws, or if they do not fit. */
  override run<T>(name: string, maxCost: number, work: () => T): T {
    const { length } = this.writes;
    const { bytes, room } = this;
    this.written = { last: new Map(), bytes: 0, again: 0, overwritten: 0, entries: 0 };
    try {
      const result = super.run(name, maxCost, work);
      if (this.bytes - bytes <= room || this.growth(length) <= Math.max(room, 0)) return result;
      const reserve = deleteReserve * this.state.store.maxBytes;
      if (this.written.hasReserve && this.growth(length) <= room + reserve) return result;
      if (this.fitsLoginReserve(length, room)) return result;
      throw new AppError(codes.full, storeIsFull(this.state));
    } catch (error) {
      this.undo(length);
      throw error;
    } finally {
      this.written = null;
      this.triggers = null;
      this.newId = randomId;
      this.user = null;
    }
  }

  get isInTrigger(): boolean {
    return this.triggers?.isFiring ?? false;
  }

  /** Call it within `run`. */
  triggerQueue(): TriggerQueue {
    this.hasRunTriggers = true;
    return (this.triggers ??= new TriggerQueue(this, this.reporting));
  }

  /** Outside of a run, as in a migration, each record has the limits of a command's writes. */
  override withTriggers(
    table: TableLayout,
    id: Key,
    value: Uint8Array | null,
    store: () => void,
  ): void {
    if (this.written === null) {
      return this.run('a trigger', Infinity, () => this.withTriggers(table, id, value, store));
    }
    if (value === null) this.written.hasReserve = true;
    this.triggerQueue().write(table, id, value, store);
  }

  override atomically(work: () => void): void {
    const { length } = this.writes;
    try {
      work();
    } catch (error) {
      this.undo(length);
      throw error;
    }
  }

  /** The reads and writes of the work count towards no limit of the run. */
  withoutLimits(work: () => void): void {
    const { written, cost } = this;
    this.written = null;
    this.cost = 0;
    try {
      work();
    } finally {
      this.written = written;
      this.cost = cost;
    }
  }

  /** Reads a key, without counting towards a limit. */
  current(key: Key): StoredRecord | null {
    return this.find(key);
  }

  isPending(key: Key): boolean {
    return this.pending.get(key) !== undefined;
  }

  override peek(key: Key): StoredRecord | null {
    const { written } = this;
    const record = super.peek(key);
    if (!this.state.store.file || written === null || written.last.has(key)) return record;
    written.overwritten += record?.length ?? 0;
    if (written.overwritten <= maxOverwrittenBytes) return record;
    const rule = `a command on disk overwrites at most ${maxOverwrittenBytes} bytes of records`;
    return this.fail(codes.limit, `${rule}: schedule another one for the rest`);
  }

  override count(range: Range): number {
    return (
      super.count(range) + addedBy(this.pending.sorted(), this.state.mapOf(range.start), range)
    );
  }

  override write(key: Key, fields: Fields | null): void {
    const { written, pending } = this;
    const write = new Write(key, fields, pending.get(key) as Write | undefined);
    this.charge(0);
    if (written !== null && isCounted(key)) this.countWrite(written, write);
    this.writes.push(write);
    pending.set(key, write);
    this.loggedBytes += write.size;
    if (fields !== null) this.bytes += bytesPerKey + write.size;
  }

  override countEntries(weight: number): void {
    const { written } = this;
    if (written === null || weight === 0) return;
    written.entries += weight;
    // One record can always be deleted.
    if (written.entries <= Math.max(maxListEntries, weight)) return;
    const rule = `a command changes at most ${maxListEntries} entries in indexes on lists`;
    this.fail(codes.limit, `${rule}: schedule another one for the rest`);
  }

  put(key: Key, value: Uint8Array): void {
    this.write(key, { key, value, revision: 0, expiry: 0 });
  }

  /** Undoes all but this many writes. */
  undo(kept = 0): void {
    this.generation += 1;
    for (const write of this.writes.splice(kept).reverse()) {
      const { key, fields, hidden, size } = write;
      if (this.written?.last.get(key) === write) this.uncountWrite(this.written, write);
      this.loggedBytes -= size;
      if (fields !== null) this.bytes -= bytesPerKey + size;
      if (hidden === undefined) this.pending.delete(key);
      else this.pending.set(key, hidden);
    }
  }

  /** The writes so far are complete without the later ones, so a transaction may end here. */
  allowSplit(): void {
    this.splits.push(this.writes.length);
  }

  /** The writes, in parts that must each be applied as a whole. They can't be undone afterwards. */
  finish(): Write[][] {
    for (const write of this.writes) write.hidden = undefined;
    const parts = this.splits.map((start, at, all) => this.writes.slice(start, all[at + 1]));
    if (this.hasRunTriggers) parts.forEach(keepLastWrites);
    return parts;
  }

  protected override find(key: Key): StoredRecord | null {
    const write = this.pending.get(key);
    return write === undefined ? super.find(key) : write.record;
  }

  protected override scan(range: Range, isReversed: boolean): Iterable<StoredRecord> {
    return scanWith(this.pending.sorted(), this.state.mapOf(range.start), range, isReversed);
  }

  /** What the writes after this many add to the state, less what they replace. */
  growth(kept = 0): number {
    return this.resizes(kept).reduce((sum, { before, after }) => sum + after - before, 0);
  }

  /** The keys whose values the writes after this many have changed. */
  changesAfter(kept: number): RecordChange[] {
    const changes = new Map<Key, RecordChange>();
    for (const { key, hidden } of this.writes.slice(kept)) {
      if (changes.has(key)) continue;
      const before = hidden ? hidden.record : super.find(key);
      changes.set(key, { key, before, after: this.find(key) });
    }
    return [...changes.values()].filter(({ before, after }) => !haveSameValue(before, after));
  }

  /** Whether the writes after this many are those of a login, and fit. `room`: before them. */
  fitsLoginReserve(kept: number, room: number): boolean {
    const reserve = loginReserveOf(this.resizes(kept));
    return reserve > 0 && this.growth(kept) <= room + reserve * this.state.store.maxBytes;
  }

  private resizes(kept: number): Resize[] {
    const sizeOf = (record: StoredRecord | null): number =>
      record === null ? 0 : record.length - headBytes + bytesPerKey;
    return this.writes.slice(kept).map(({ key, record, hidden }) => ({
      key,
      before: sizeOf(hidden ? hidden.record : super.find(key)),
      after: sizeOf(record),
    }));
  }

  private uncountWrite(written: Written, { key, hidden, size }: Write): void {
    written.bytes -= size;
    if (!hidden?.isReplaced) return void written.last.delete(key);
    hidden.isReplaced = false;
    written.bytes += hidden.size;
    written.last.set(key, hidden);
  }

  private countWrite(written: Written, write: Write): void {
    const { records, bytes } = maxWritten;
    const replaced = written.last.get(write.key);
    written.last.set(write.key, write);
    written.bytes += write.size - (replaced?.size ?? 0);
    if (replaced !== undefined) {
      replaced.isReplaced = true;
      written.again += rewriteBytes + replaced.size;
    }
    if (written.last.size > records || written.bytes > bytes) {
      const rule = `a command writes at most ${records} records and ${bytes} bytes`;
      this.fail(codes.limit, `${rule}: schedule another one for the rest`);
    }
    if (written.again > maxRewrittenBytes) {
      this.fail(
        codes.limit,
        'a command sets the same records too often: set each once, at its end',
      );
    }
  }
}

export function haveSameValue(first: StoredRecord | null, second: StoredRecord | null): boolean {
  if (first === null || second === null) return first === second;
  const [a, b] = [valueOf(first), valueOf(second)];
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}

/** Whether a write counts towards the limits of its run. */
function isCounted(key: Key): boolean {
  return !isIndexKey(key) && key !== ownKeys.triggers;
}

/** Triggers write the same total for many records of a batch, which has only one revision. */
function keepLastWrites(part: readonly Write[]): void {
  const last = new Map<Key, Write>();
  for (const write of part) last.set(write.key, write);
  for (const write of part) write.isReplaced = last.get(write.key) !== write;
}
