/** One run of a query on the applied state. It notes what was read. */
import type { Fields, Key, Range, StoredRecord } from '../../store/internal.js';
import { keyAfter, keyOf } from '../../store/internal.js';
import { AppError, codes } from '../wire/errors.js';
import { synchronous } from '../model/schema.js';
import { nodeTimes } from '../wire/time-limits.js';
import type { AppState } from './app-state.js';
import { NotLoaded } from './app-state.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { isIndexKey } from './layout.js';
import { firstRecords } from './rows.js';
import { forbiddenCode } from './secrets.js';

/** A step of rxraft's own work reads no further record beyond this. */
export const stepBytes: number = 2 << 20;

/** A record from a file keeps its whole page in memory. Past this many, a command gets copies. */
const maxHeldPages = 4096;

/** Selects entries of an index by their records. */
export interface EntryFilter {
  readonly recordKeyOf: (entry: StoredRecord) => Key;
  readonly isWanted: (entry: StoredRecord) => boolean;
}

export interface Reads {
  readonly keys: readonly Key[];
  readonly ranges: readonly Range[];
}

/** Sees what the app's code reads from a table. It may fail the run, or change a row in place. */
export interface ReadGuard {
  onRow(table: TableLayout, row: unknown, record: StoredRecord): void;
  onIndex(table: TableLayout, index: IndexLayout): void;
}

export class Reader implements Reads {
  readonly keys: Key[] = [];
  readonly ranges: Range[] = [];
  /** Those of the ranges in which the entries of an index were only counted. */
  countedEntries: Range[] | undefined;
  /** What counts towards `recordsRead`. */
  cost = 0;
  readonly canWrite: boolean = false;
  isClosed = false;
  /** See `Caller`. */
  isBelowAdmin = false;
  /** Set if a migration or a new index has ended the run. It says whether that is complete. */
  awaited: (() => boolean) | null = null;
  /** The table of that migration. */
  awaitedTable: string | null = null;
  /** The record that a migration has just written. Its triggers may use it, unlike its table. */
  migratedKey: Key | null = null;
  /** Grows when the records that a `db` remembers may have changed through another one. */
  generation = 0;
  /** Called at each read and write. It throws when the time of the run is over. */
  onAccess: (() => void) | undefined;
  /** Set while a trigger runs. */
  guard: ReadGuard | undefined;
  private maxCost = Infinity;
  private name = '';
  private fault: AppError | null = null;

  constructor(readonly state: AppState) {}

  /** Runs code of the user. Catching a limit or a migration there does not make it succeed. */
  run<T>(name: string, maxCost: number, work: () => T): T {
    this.name = name;
    this.maxCost = this.cost + maxCost;
    try {
      const result = this.state.read(() => synchronous(work(), name));
      if (this.fault !== null) throw this.fault;
      return result;
    } catch (error) {
      throw error instanceof NotLoaded ? error : (this.fault ?? error);
    } finally {
      this.maxCost = Infinity;
      this.fault = null;
    }
  }

  requireUsable(table: TableLayout): void {
    if (this.isBelowAdmin && this.state.secrets.hasTable(table.name)) {
      this.fail(forbiddenCode, `it reads the secret table ${table.name}, which needs admin`);
    }
    if (this.state.obstacleOf(table) === null) return;
    this.awaited = () => this.state.obstacleOf(table) === null;
    this.awaitedTable = table.name;
    this.fail(codes.unavailable, 'the data is being migrated: try again later');
  }

  requireFilled(index: IndexLayout): void {
    const { filling } = this.state.indexes;
    if (!filling.has(index)) return;
    this.awaited = () => !filling.has(index);
    this.fail(codes.unavailable, 'a new index is being filled: try again later');
  }

  get(key: Key): StoredRecord | null {
    const record = this.find(key);
    this.charge(1 + ((record?.length ?? 0) >> 10));
    this.keys.push(key);
    const holdsMany = this.keys.length > maxHeldPages && this.canWrite;
    return holdsMany && record !== null && this.state.store.file ? record.slice() : record;
  }

  /** Yields entries of an index to a loop that gets their records. See `Records.fetchAhead`. */
  fetchAhead(
    entries: Iterable<StoredRecord>,
    recordKeyOf: EntryFilter['recordKeyOf'],
  ): Iterable<StoredRecord> {
    return this.state.store.keys.fetchAhead?.(entries, recordKeyOf) ?? entries;
  }

  /** For a write, which has limits of its own. */
  peek(key: Key): StoredRecord | null {
    return this.find(key);
  }

  list(range: Range, isReversed: boolean, limit: number, filter?: EntryFilter): StoredRecord[] {
    const records: StoredRecord[] = [];
    let read = range;
    this.charge(1);
    const found = limit === 0 ? [] : this.scan(range, isReversed);
    for (const record of filter ? this.fetchAhead(found, filter.recordKeyOf) : found) {
      this.charge(1 + (record.length >> 10));
      if (filter?.isWanted(record) === false || records.push(record) < limit) continue;
      // Changes beyond the last record do not affect the result.
      const last = keyOf(record);
      read = isReversed ? { ...range, start: last } : { ...range, end: keyAfter(last) };
      break;
    }
    this.ranges.push(read);
    return records;
  }

  /** For a step of rxraft's own work. Large records and a slow disk end it before the limit. */
  listSome(range: Range, limit: number): StoredRecord[] {
    const isLate = this.state.mapOf(range.start).beginStep?.(nodeTimes.stepMs);
    return [...firstRecords(this.scan(range, false), limit, stepBytes, isLate)];
  }

  count(range: Range): number {
    const count = this.state.mapOf(range.start).count(range);
    this.charge(1 + (count >> 10));
    const counted = { ...range };
    this.ranges.push(counted);
    if (isIndexKey(range.start)) (this.countedEntries ??= []).push(counted);
    return count;
  }

  /** Before a write, with what it changes in indexes on lists. */
  countEntries?(weight: number): void;

  /** Calls `store`, which writes the record, and runs the triggers of its table. */
  withTriggers?(table: TableLayout, id: Key, value: Uint8Array | null, store: () => void): void;

  /** Undoes the writes of the work if it throws. */
  atomically(work: () => void): void {
    work();
  }

  /** Without `fields`, deletes the key. */
  write(key: Key, fields: Fields | null): void {
    const verb = fields === null ? 'delete' : 'set';
    throw new TypeError(`a query can't ${verb} ${JSON.stringify(key)}: use a command`);
  }

  protected find(key: Key): StoredRecord | null {
    return this.state.mapOf(key).get(key);
  }

  protected scan(range: Range, isReversed: boolean): Iterable<StoredRecord> {
    return this.state.mapOf(range.start).scan(range, isReversed);
  }

  protected charge(cost: number): void {
    if (this.isClosed) throw new TypeError('db is valid only until its command or query returns');
    this.onAccess?.();
    this.cost += cost;
    if (this.cost <= this.maxCost) return;
    const text = `the limit userLimits.recordsRead is reached by ${this.name}`;
    this.fail(codes.limit, `${text}: use an index, or take()`);
  }

  /** The run fails even if its code catches this. */
  fail(code: string, message: string): never {
    throw (this.fault = new AppError(code, message));
  }
}
