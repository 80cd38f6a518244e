/** Migrates one record. The leader, a rehearsal and the check of a correction share this code. */
import { decodeRecord } from '../../data/app-state.js';
import { Table } from '../../data/database.js';
import type { MigrationCounts } from '../../data/indexes.js';
import type { TableLayout } from '../../data/layout.js';
import { keyOfText } from '../../data/layout.js';
import type { TriggerEffect } from '../../data/trigger-effects.js';
import type { MigrationRules } from '../../model/migration.js';
import { rulesOf, triggerModeAdvice } from '../../model/migration.js';
import { synchronous } from '../../model/schema.js';
import type { Migration } from '../../model/table.js';
import type { Draft } from '../draft.js';
import { haveSameValue } from '../draft.js';
import { finalRecord, tryLaterMigrations } from './migration-result.js';
import { withTriggerMode } from '../triggers/trigger-modes.js';

export interface Migrated {
  readonly result: keyof MigrationCounts;
  readonly effects: readonly TriggerEffect[];
}

export class NeedsTriggerMode extends TypeError {
  constructor() {
    super(`${triggerModeAdvice}. Write it as migration(change, { triggers }), and restart`);
  }
}

export class RecordMigration {
  readonly table: Table;
  readonly rules: MigrationRules;

  /** `place`: among the migrations of the table. */
  constructor(
    private readonly draft: Draft,
    private readonly layout: TableLayout,
    private readonly place: number,
  ) {
    this.rules = rulesOf((layout.migrations[place] as [string, Migration])[1]);
    this.table = new Table(draft, layoutAfter(layout, place));
  }

  /** Throws what the migration, the schema or a unique index throws. It ignores `mayDelete`. */
  run(key: string): Migrated {
    const { draft, layout, rules } = this;
    const isWatched = draft.state.triggers.declared.some(({ table }) => table === layout.name);
    if (isWatched && rules.triggers === undefined) throw new NeedsTriggerMode();
    return withTriggerMode(draft, rules.triggers ?? 'all', () => this.write(key));
  }

  private write(key: string): keyof MigrationCounts {
    const { draft, table, layout, place } = this;
    const { change } = this.rules;
    const path = layout.prefix + keyOfText(key);
    const old = draft.get(path)?.slice() ?? null;
    const record = synchronous(change(decodeRecord(old) as never, key), 'a migration');
    if (record === null) {
      table.delete(key);
      return 'deleted';
    }
    // The migration may have changed its argument in place.
    const original = (): unknown => decodeRecord(old);
    const later = layout.migrations.slice(place + 1).map(([, migrate]) => migrate);
    if (later.length > 0) tryLaterMigrations(layout, later, key, original, record);
    table.set(key, later.length > 0 ? record : finalRecord(layout, original, record));
    // A trigger may have deleted it.
    const stored = draft.peek(path);
    if (stored === null) return 'deleted';
    return haveSameValue(old, stored) ? 'unchanged' : 'changed';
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
  return isLast ? { ...layout, schema: null, isMigrating: true } : uncheckedLayout(layout);
}
