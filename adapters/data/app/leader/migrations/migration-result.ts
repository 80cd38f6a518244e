/** Applies the schema to the result of a table's migrations, without losing new fields. */
import type { TableLayout } from '../../data/layout.js';
import { copyOf, countPaths, withDefaults } from '../../data/rows.js';
import { requireStableOutput } from '../../data/second-parse.js';
import { InvalidRecord, mayHaveMore } from '../../data/unknown-fields.js';
import { rulesOf } from '../../model/migration.js';
import { parse, synchronous } from '../../model/schema.js';
import type { Migration } from '../../model/table.js';

class DropsNewField extends InvalidRecord {}

/** The record to store. The schema may drop the fields that `original` has, but no others. */
export function finalRecord(table: TableLayout, original: () => unknown, result: unknown): unknown {
  if (table.schema === null) return result;
  const invalid = (issue: string): Error =>
    new InvalidRecord(`a record of ${table.name} is invalid: ${issue}`);
  const given = withDefaults(table, result);
  const record = parse(table.schema, given, invalid);
  requireStableOutput(table.schema, given, record, invalid);
  if (!mayHaveMore(result, record)) return record;
  const [before, after] = [countPaths(original()), countPaths(record)];
  for (const [path, count] of countPaths(result)) {
    if (before.has(path) || count <= (after.get(path) ?? 0)) continue;
    throw new DropsNewField(
      `the schema would drop the field ${path}, which a migration adds: correct its name, add it ` +
        'to the schema, or leave it out',
    );
  }
  return record;
}

/**
 * Throws if the schema would drop a new field after the later migrations. The last one could not
 * tell that field from an old one, which the schema may drop.
 */
export function tryLaterMigrations(
  table: TableLayout,
  later: readonly Migration[],
  key: string,
  original: () => unknown,
  result: unknown,
): void {
  if (!mayHaveMore(result, original())) return;
  try {
    let record = copyOf(result);
    for (const migrate of later) {
      record = synchronous(rulesOf(migrate).change(record as never, key), 'a migration');
      if (record === null) return;
    }
    finalRecord(table, original, record);
  } catch (error) {
    // Any other error stops the migration that causes it, when that one runs.
    if (error instanceof DropsNewField) throw error;
  }
}
