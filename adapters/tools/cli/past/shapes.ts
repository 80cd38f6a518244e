/** Finds deleted records that a later migration of their table has missed. */
import { decodeRecord, ownKeys, passedMigrations } from '../../../data/app/internal.js';
import type { MigrationProgress } from '../../../data/app/internal.js';
import type { Records } from '../../../data/store/internal.js';
import type { Place } from '../app/text.js';
import { pathOf } from '../app/text.js';
import { InputError } from '../shell/input.js';
import { PastProgress } from './progress.js';

interface Deletion extends Place {
  readonly revision: number;
  /** The number of migrations that the record had passed. */
  readonly passed: number;
}

export class DeletedShapes extends PastProgress {
  /** For each table, the last deletion of a record in its oldest shape. */
  private readonly oldest = new Map<string, Deletion>();

  /** Call it before `follow` for the same revision, whose deletions have the shape before it. */
  add({ table, key }: Place, revision: number): void {
    const passed = passedMigrations(this.byTable.get(table) ?? { names: [], next: null }, key);
    if (passed > (this.oldest.get(table)?.passed ?? Infinity)) return;
    this.oldest.set(table, { table, key, revision, passed });
  }

  /** Throws an InputError if a record has an older shape than its table has in `newest`. */
  requireCurrent(newest: Records): void {
    for (const deletion of this.oldest.values()) {
      const { table, revision, passed } = deletion;
      const stored = decodeRecord(newest.get(ownKeys.migrations + table));
      const missed = (stored as MigrationProgress | undefined)?.names[passed];
      if (missed === undefined) continue;
      throw new InputError(
        `nothing is exported, because ${pathOf(deletion)} was deleted at revision ${revision}, ` +
          `before it had passed the migration ${missed}. Give a later --since, or leave ${table} ` +
          `out of --tables. To convert the records from before that deletion, run rxraft ` +
          `rehearse --app FILE --from SOURCE --at ${revision - 1} --export ${table}`,
      );
    }
  }
}
