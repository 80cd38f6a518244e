/** What each node derives from the commits of its store, and builds again from a snapshot. */
import type { Change, Derivation, Range, Records } from '../../store/index.js';
import { valueOf } from '../../store/index.js';
import { plainValues } from '../users.js';
import { collisionsOf, indexChanges } from './entries.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { isBookkeeping, ownKeys } from './layout.js';
import { decodeRow } from './rows.js';

export interface MigrationProgress {
  /** Those that have begun. */
  readonly names: readonly string[];
  /** The last of them continues at this key. Null: it is complete. */
  readonly next: string | null;
  /** Of the last batch. */
  readonly failure?: MigrationFailure;
}

export interface MigrationFailure {
  readonly kind: 'error' | 'loop' | 'crash' | 'full';
  readonly key: string;
  /** The digest of the source text of the migration, and how often that has failed in a row. */
  readonly code: number;
  readonly count: number;
}

export class Indexes implements Derivation {
  /** Of unique indexes: records that a program without the index has written. */
  readonly duplicates = new Map<IndexLayout, number>();
  /** By the name of the table. */
  readonly progress = new Map<string, MigrationProgress>();

  constructor(private readonly tables: ReadonlyMap<string, TableLayout>) {}

  follow({ key, old, value }: Change, entries: Records): void {
    if (isBookkeeping(key)) return;
    if (key.startsWith(ownKeys.migrations) && value !== null) {
      const progress = plainValues.decode(value) as MigrationProgress;
      this.progress.set(key.slice(ownKeys.migrations.length), progress);
    }
    const table = this.tables.get(key.slice(0, key.indexOf('/')));
    if (table === undefined || table.indexes.length === 0) return;
    const id = key.slice(table.prefix.length);
    const after = decodeRow(table, value);
    const before = decodeRow(table, old && valueOf(old));
    for (const { index, removed, added } of indexChanges(table, id, before, after)) {
      if (removed !== null) entries.delete(removed.key);
      if (hasAny(entries, removed && collisionsOf(index, removed, before))) this.count(index, -1);
      if (hasAny(entries, added && collisionsOf(index, added, after))) this.count(index, 1);
      if (added !== null) entries.set(added);
    }
  }

  clear(): void {
    this.duplicates.clear();
    this.progress.clear();
  }

  private count(index: IndexLayout, step: number): void {
    this.duplicates.set(index, (this.duplicates.get(index) ?? 0) + step);
  }
}

function hasAny(entries: Records, range: Range | null): boolean {
  return range !== null && entries.scan(range).next().done !== true;
}
