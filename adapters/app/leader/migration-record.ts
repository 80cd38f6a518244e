/** Migrates one record. The leader, a rehearsal and the check of a correction share this code. */
import type { StoredRecord } from '../../store/index.js';
import { valueOf } from '../../store/index.js';
import { decodeRecord } from '../data/app-state.js';
import { Table } from '../data/database.js';
import type { MigrationCounts } from '../data/indexes.js';
import type { TableLayout } from '../data/layout.js';
import { keyOfText } from '../data/layout.js';
import type { Draft } from './draft.js';
import { synchronous } from '../model/schema.js';
import type { Migration } from '../model/table.js';

export class RecordMigration {
  readonly table: Table;
  private readonly migrate: Migration;

  /** `place`: among the migrations of the table. */
  constructor(
    private readonly draft: Draft,
    private readonly layout: TableLayout,
    place: number,
  ) {
    [, this.migrate] = layout.migrations[place] as [string, Migration];
    this.table = new Table(draft, layoutAfter(layout, place));
  }

  /** Throws what the migration, the schema or a unique index throws. */
  run(key: string): keyof MigrationCounts {
    const { draft, table, migrate } = this;
    const path = this.layout.prefix + keyOfText(key);
    const old = draft.get(path)?.slice() ?? null;
    const record = synchronous(migrate(decodeRecord(old) as never, key), 'a migration');
    if (record === null) {
      table.delete(key);
      return 'deleted';
    }
    table.set(key, record);
    // A trigger may have deleted it.
    const stored = draft.peek(path);
    if (stored === null) return 'deleted';
    return old && haveSameValue(old, stored) ? 'unchanged' : 'changed';
  }
}

/** Writes records of any shape, and keeps the indexes up to date. */
export function uncheckedLayout(layout: TableLayout): TableLayout {
  const indexes = layout.indexes.map((index) => ({ ...index, isUnique: false }));
  return { ...layout, schema: null, indexes };
}

/** Only the last migration leads to the shape of the schema. */
function layoutAfter(layout: TableLayout, place: number): TableLayout {
  const isLast = place === layout.migrations.length - 1;
  return isLast ? { ...layout, isMigrating: true } : uncheckedLayout(layout);
}

function haveSameValue(first: StoredRecord, second: StoredRecord): boolean {
  const [a, b] = [valueOf(first), valueOf(second)];
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}
