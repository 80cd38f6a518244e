/**
 * What each node derives from the commits of its store, and builds again from a snapshot. A node on
 * disk stores it, and fills and drops indexes in steps when its program has changed.
 */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type { Change, Derivation, Key, Range, Records } from '../../store/index.js';
import { keyAfter, keyOf, valueOf, withPrefix } from '../../store/index.js';
import { plainValues } from '../users.js';
import type { Catalogue, NamedIndex, StoredIndex } from './catalogue.js';
import { catalogueFor, namedIndexes } from './catalogue.js';
import type { IndexChange } from './entries.js';
import { collisionsOf, indexChanges } from './entries.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { isBookkeeping, ownKeys } from './layout.js';
import { decodeRow, firstRecords } from './rows.js';

export interface MigrationProgress {
  /** Those that have begun. */
  readonly names: readonly string[];
  /** The last of them continues at this key. Null: it is complete. */
  readonly next: string | null;
  /** Of the last of them, until its end is logged. An older leader drops it at its next batch. */
  readonly tally?: MigrationTally | undefined;
  /** Of the last batch. */
  readonly failure?: MigrationFailure;
  readonly running?: {
    /** Of the leader that runs the batches. Undefined: it pauses. */
    readonly term?: number;
    /** As in a failure. */
    readonly code: number;
    /** Since the last batch that was stored. */
    readonly lostLeaders: number;
  };
}

export type MigrationCounts = Record<'changed' | 'unchanged' | 'deleted', number>;

export interface MigrationTally extends MigrationCounts {
  /** No record is migrated yet at this revision. Null: earlier batches were not counted. */
  readonly firstRevision: number | null;
}

export interface MigrationFailure {
  /** `crash`: several leaders were lost in a row, for whatever cause. */
  readonly kind: 'error' | 'loop' | 'crash' | 'full';
  readonly key: string;
  /** The digest of the source text of the migration, and how often that has failed in a row. */
  readonly code: number;
  readonly count: number;
}

export interface Fill {
  readonly table: TableLayout;
  /** Exactly the records before this key have their entries. */
  readonly next: Key;
}

interface Saved extends Catalogue {
  readonly progress: readonly (readonly [table: string, progress: MigrationProgress])[];
}

/** What a change of one record does to indexes. */
interface Effect {
  readonly before: unknown;
  readonly after: unknown;
  readonly changes: readonly IndexChange[];
}

const noEffect: Effect = { before: undefined, after: undefined, changes: [] };

/** A step of `work` ends at the first of them. It never splits the entries of a record. */
const perStep = { records: 16, entries: 16, bytes: 64 << 10 };

export class Indexes implements Derivation {
  /** Of unique indexes: records that a program without the index has written. */
  readonly duplicates = new Map<IndexLayout, number>();
  /** By the name of the table. */
  readonly progress = new Map<string, MigrationProgress>();
  /** The indexes that are not complete, and must not be read. */
  readonly filling = new Map<IndexLayout, Fill>();
  private readonly changed$ = new Subject<void>();
  /** Emits when indexes begin to fill, and when one is complete. No commit describes that. */
  readonly fillingChanged$: Observable<void> = this.changed$.asObservable();
  private readonly named: readonly NamedIndex[];
  private dropped: readonly Key[] = [];

  constructor(private readonly tables: ReadonlyMap<string, TableLayout>) {
    this.named = namedIndexes(tables.values());
  }

  follow(change: Change, entries: Records): void {
    const { key, value } = change;
    if (isBookkeeping(key)) return;
    if (key.startsWith(ownKeys.migrations) && value !== null) {
      const progress = plainValues.decode(value) as MigrationProgress;
      this.progress.set(key.slice(ownKeys.migrations.length), progress);
    }
    this.write(effectOf(this.tableAt(key), change), entries);
  }

  keysOf(change: Change): Key[] {
    const { changes } = effectOf(this.tableAt(change.key), change);
    return changes.flatMap(({ removed, added }) => [removed?.key ?? [], added?.key ?? []].flat());
  }

  clear(): void {
    this.duplicates.clear();
    this.progress.clear();
    this.filling.clear();
    this.dropped = [];
  }

  save(): unknown {
    const indexes = this.named.map(({ index, identity }) => ({
      identity,
      name: index.name,
      prefix: index.prefix,
      next: this.filling.get(index)?.next ?? null,
      duplicates: this.duplicates.get(index) ?? 0,
    }));
    return { indexes, dropped: this.dropped, progress: [...this.progress] } satisfies Saved;
  }

  resume(saved: unknown): void {
    const { indexes, dropped } = catalogueFor(this.named, saved as Saved);
    this.clear();
    this.dropped = dropped;
    for (const [name, progress] of (saved as Saved).progress) this.progress.set(name, progress);
    for (const [at, { table, index }] of this.named.entries()) {
      const { prefix, next, duplicates } = indexes[at] as StoredIndex;
      index.prefix = prefix;
      this.duplicates.set(index, duplicates);
      if (next !== null) this.filling.set(index, { table, next });
    }
    if (this.filling.size > 0) this.changed$.next();
  }

  /** Fills before it drops, because requests may wait for that. */
  work(keys: Records, entries: Records): boolean {
    const [fill] = this.filling.values();
    const [prefix] = this.dropped;
    if (fill !== undefined) this.fillSome(fill, keys, entries);
    else if (prefix !== undefined) this.dropSome(prefix, entries);
    else return false;
    return true;
  }

  /** The new indexes of a table share one pass over its records. */
  private fillSome({ table, next: start }: Fill, keys: Records, entries: Records): void {
    const { filling } = this;
    const indexes = table.indexes.filter((index) => filling.get(index)?.next === start);
    const rest = keys.scan({ ...withPrefix(table.prefix), start });
    let [next, count] = [start, 0];
    for (const record of firstRecords(rest, perStep.records, perStep.bytes, keys.beginStep?.())) {
      const key = keyOf(record);
      const effect = effectOf({ ...table, indexes }, { key, old: null, value: valueOf(record) });
      this.write(effect, entries);
      next = keyAfter(key);
      count += effect.changes.length;
      if (count >= perStep.entries) break;
    }
    // They move to the end of the map, so that a small table does not wait for a large one.
    for (const index of indexes) filling.delete(index);
    if (next === start) this.changed$.next();
    else for (const index of indexes) filling.set(index, { table, next });
  }

  private dropSome(prefix: Key, entries: Records): void {
    const found = firstRecords(entries.scan(withPrefix(prefix)), perStep.entries, perStep.bytes);
    const keys = Array.from(found, keyOf);
    for (const key of keys) entries.delete(key);
    if (keys.length === 0) this.dropped = this.dropped.slice(1);
  }

  /** The table of a record, with the indexes that have reached it. */
  private tableAt(key: Key): TableLayout | undefined {
    const table = this.tables.get(key.slice(0, key.indexOf('/')));
    if (table === undefined || this.filling.size === 0) return table;
    const indexes = table.indexes.filter((index) => {
      const fill = this.filling.get(index);
      return fill === undefined || key < fill.next;
    });
    return { ...table, indexes };
  }

  private write({ before, after, changes }: Effect, entries: Records): void {
    for (const { index, removed, added } of changes) {
      if (removed !== null) entries.delete(removed.key);
      if (hasAny(entries, removed && collisionsOf(index, removed, before))) this.count(index, -1);
      if (hasAny(entries, added && collisionsOf(index, added, after))) this.count(index, 1);
      if (added !== null) entries.set(added);
    }
  }

  private count(index: IndexLayout, step: number): void {
    this.duplicates.set(index, (this.duplicates.get(index) ?? 0) + step);
  }
}

function effectOf(table: TableLayout | undefined, { key, old, value }: Change): Effect {
  if (table === undefined || table.indexes.length === 0) return noEffect;
  const id = key.slice(table.prefix.length);
  const after = decodeRow(table, value);
  const before = decodeRow(table, old && valueOf(old));
  return { before, after, changes: indexChanges(table, id, before, after) };
}

function hasAny(entries: Records, range: Range | null): boolean {
  return range !== null && entries.scan(range).next().done !== true;
}
