/**
 * What each node derives from the commits of its store, and builds again from a snapshot. A node on
 * disk stores it, and fills and drops indexes in steps when its program has changed. An index is
 * new if its fields, their `defaults`, its `each` list or its uniqueness differ, whatever its name.
 * A dropped index counts towards `maxStateBytes` until its entries are deleted.
 */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type {
  Change,
  Derivation,
  Fields,
  Key,
  Range,
  Records,
  StoredRecord,
} from '../../store/internal.js';
import { fieldsOf, keyOf, Sorter, valueOf, withPrefix } from '../../store/internal.js';
import { plainValues } from '../model/users.js';
import type { Catalogue, NamedIndex, StoredIndex } from './catalogue.js';
import { catalogueFor, namedIndexes } from './catalogue.js';
import type { IndexChange } from './entries.js';
import { collisionsOf, indexChanges } from './entries.js';
import { collectSome, IndexFill, perStep, scratchPrefix } from './index-fill.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { isBookkeeping, ownKeys } from './layout.js';
import { decodeRow, firstRecords } from './rows.js';
import type { TriggerEffect } from './trigger-effects.js';

export interface MigrationProgress {
  /** Those that have begun. */
  readonly names: readonly string[];
  /** The last of them continues at this key. Null: it is complete. */
  readonly next: string | null;
  /** Of the last of them, until its end is logged. The stored progress may lack it. */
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
  /** Default: none. */
  readonly effects?: readonly TriggerEffect[];
}

export interface MigrationFailure {
  /** `crash`: several leaders were lost in a row, for whatever cause. */
  readonly kind: 'error' | 'loop' | 'crash' | 'full';
  readonly key: string;
  /** The digest of the source text of the migration, and how often that has failed in a row. */
  readonly code: number;
  readonly count: number;
}

interface Saved extends Catalogue {
  readonly progress: readonly (readonly [table: string, progress: MigrationProgress])[];
}

export class Indexes implements Derivation {
  /** Of unique indexes: records that a program without the index has written. */
  readonly duplicates = new Map<IndexLayout, number>();
  /** By the name of the table. */
  readonly progress = new Map<string, MigrationProgress>();
  /** The indexes that are not complete, and must not be read. */
  readonly filling = new Map<IndexLayout, IndexFill>();
  private readonly changed$ = new Subject<void>();
  /** Emits when indexes begin to fill, and when one is complete. No commit describes that. */
  readonly fillingChanged$: Observable<void> = this.changed$.asObservable();
  private readonly named: readonly NamedIndex[];
  private dropped: readonly Key[] = [];

  constructor(private readonly tables: ReadonlyMap<string, TableLayout>) {
    this.named = namedIndexes(tables.values());
  }

  follow(change: Change, derived: Records): void {
    const { key, value } = change;
    if (isBookkeeping(key)) return;
    if (key.startsWith(ownKeys.migrations) && value !== null) this.noteProgress(key, value);
    for (const { index, removed, added } of changesOf(this.tableAt(key), change)) {
      if (removed !== null) this.write(index, removed, false, derived);
      if (added !== null) this.write(index, added, true, derived);
    }
  }

  keysOf(change: Change): Key[] {
    const keys: Key[] = [];
    for (const { removed, added } of changesOf(this.tableAt(change.key), change)) {
      if (removed !== null) keys.push(removed.key);
      if (added !== null) keys.push(added.key);
    }
    return keys;
  }

  *load(keys: Records, derived: Records): Generator<void, void> {
    for (const record of keys.scan(withPrefix(ownKeys.migrations))) {
      this.noteProgress(keyOf(record), valueOf(record));
    }
    const sorter = new Sorter(derived, scratchPrefix);
    for (const table of this.tables.values()) {
      let next = table.indexes.length === 0 ? null : table.prefix;
      for (; next !== null; next = collectSome(table, next, keys, sorter)) yield;
    }
    const countDuplicates = this.duplicateCounter();
    for (const entries of sorter.sorted()) {
      derived.append(entries);
      countDuplicates(entries);
      yield;
    }
  }

  clear(): void {
    this.duplicates.clear();
    this.progress.clear();
    this.filling.clear();
    this.dropped = [];
  }

  /** An incomplete index counts as dropped, because some of its entries are only in memory. */
  save(): unknown {
    const complete = this.named.filter(({ index }) => !this.filling.has(index));
    const indexes = complete.map(({ index, identity }) => ({
      identity,
      name: index.name,
      prefix: index.prefix,
      next: null,
      duplicates: this.duplicates.get(index) ?? 0,
    }));
    const incomplete = [...new Set(this.filling.values())].flatMap(({ prefixes }) => prefixes);
    const dropped = [...this.dropped, ...incomplete];
    return { indexes, dropped, progress: [...this.progress] } satisfies Saved;
  }

  resume(saved: unknown): void {
    const { indexes, dropped } = catalogueFor(this.named, saved as Saved);
    this.clear();
    this.dropped = dropped;
    for (const [name, progress] of (saved as Saved).progress) this.progress.set(name, progress);
    const empty = new Set<IndexLayout>();
    for (const [at, { index }] of this.named.entries()) {
      const { prefix, next, duplicates } = indexes[at] as StoredIndex;
      index.prefix = prefix;
      this.duplicates.set(index, duplicates);
      if (next !== null) empty.add(index);
    }
    for (const table of this.tables.values()) {
      const fill = new IndexFill({
        ...table,
        indexes: table.indexes.filter((each) => empty.has(each)),
      });
      for (const index of fill.table.indexes) this.filling.set(index, fill);
    }
    if (this.filling.size > 0) this.changed$.next();
  }

  /** Drops while it fills. Otherwise each restart during a fill would take more space. */
  work(keys: Records, entries: Records): boolean {
    const [fill] = this.filling.values();
    const [prefix] = this.dropped;
    if (fill !== undefined) this.fillSome(fill, keys, entries);
    if (prefix !== undefined) this.dropSome(prefix, entries);
    return fill !== undefined || prefix !== undefined;
  }

  private fillSome(fill: IndexFill, keys: Records, derived: Records): void {
    const { indexes } = fill.table;
    const entries = fill.step(keys, derived);
    for (const entry of entries ?? []) {
      this.write(indexWith(indexes, entry) as IndexLayout, entry, true, derived);
    }
    // They move to the end of the map, so that a small table does not wait for a large one.
    for (const index of indexes) this.filling.delete(index);
    if (entries === null) this.changed$.next();
    else for (const index of indexes) this.filling.set(index, fill);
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

  /**
   * While an index fills, a command may remove an entry that still waits in the sorter. So each
   * write then toggles its entry, which gives the same result in any order.
   */
  private write(index: IndexLayout, entry: Fields, isAdded: boolean, derived: Records): void {
    const adds = this.filling.has(index) ? derived.get(entry.key) === null : isAdded;
    if (!adds) derived.delete(entry.key);
    if (hasAny(derived, collisionsOf(index, entry))) this.count(index, adds ? 1 : -1);
    if (adds) derived.set(entry);
  }

  /** The function takes all entries in their order, in which duplicates are neighbours. */
  private duplicateCounter(): (entries: readonly StoredRecord[]) => void {
    const unique = this.named.map(({ index }) => index).filter(({ isUnique }) => isUnique);
    let previous: Key = '';
    return (entries) => {
      for (const entry of unique.length > 0 ? entries.map(fieldsOf) : []) {
        const isRepeated = previous.startsWith(entry.key.slice(0, entry.revision));
        const index = isRepeated ? indexWith(unique, entry) : undefined;
        if (index && collisionsOf(index, entry)) this.count(index, 1);
        previous = entry.key;
      }
    };
  }

  private noteProgress(key: Key, value: Uint8Array): void {
    const progress = plainValues.decode(value) as MigrationProgress;
    this.progress.set(key.slice(ownKeys.migrations.length), progress);
  }

  private count(index: IndexLayout, step: number): void {
    this.duplicates.set(index, (this.duplicates.get(index) ?? 0) + step);
  }
}

function changesOf(table: TableLayout | undefined, { key, old, value }: Change): IndexChange[] {
  if (table === undefined || table.indexes.length === 0) return [];
  const id = key.slice(table.prefix.length);
  const after = decodeRow(table, value);
  const before = decodeRow(table, old && valueOf(old));
  return indexChanges(table, id, before, after);
}

function indexWith(indexes: readonly IndexLayout[], { key }: Fields): IndexLayout | undefined {
  return indexes.find(({ prefix }) => key.startsWith(prefix));
}

function hasAny(entries: Records, range: Range | null): boolean {
  return range !== null && entries.scan(range).next().done !== true;
}
