/**
 * Lets an operator correct the record at which a migration fails. The correction replaces the input
 * of that migration, so it passes this one and all later ones once, like any other record.
 */
import { Table } from '../../data/database.js';
import type { TableLayout } from '../../data/layout.js';
import { AppError, codes } from '../../wire/errors.js';
import type { Draft } from '../draft.js';
import { messageWithTrigger } from '../../run/blame.js';
import { openPlaceOf, progressIn, storeProgress } from './migration-progress.js';
import { RecordMigration, uncheckedLayout } from './migration-record.js';

/** If a migration has failed at this record, removes the failure, which ends the pause. */
export function clearFailureAt(draft: Draft, table: TableLayout, key: string): boolean {
  if (draft.state.progressOf(table).failure === undefined) return false;
  const { failure, ...progress } = progressIn(draft, table);
  // These two kinds name only the first key of a batch.
  if (failure?.key !== key || failure.kind === 'crash' || failure.kind === 'full') return false;
  storeProgress(draft, table, progress);
  return true;
}

/** False under the old program, which leads again if the first batch fails. */
export function isMigratedHere({ state }: Draft, table: TableLayout): boolean {
  return state.openMigration(table) !== undefined && !state.missingMigration(table);
}

/** No schema describes the old shape, so a trial of the migration checks it. Throws an AppError. */
export function correctRecord(
  draft: Draft,
  table: TableLayout,
  key: string,
  record: unknown,
): void {
  if (record === undefined) throw new AppError(codes.invalid, "a record can't be undefined");
  const place = openPlaceOf(progressIn(draft, table));
  const store = (): void => new Table(draft, uncheckedLayout(table)).set(key, record);
  const { length } = draft.writes;
  store();
  const fault = trial(draft, table, place, key);
  // The trial has replaced the first write, so undo both.
  draft.undo(length);
  if (fault === null) return store();
  const advice = 'Give it in its shape before this migration, or use rxraft delete';
  const name = table.migrations[place]?.[0];
  throw new AppError(codes.invalid, `the migration ${name} ${fault}. ${advice}`);
}

function trial(draft: Draft, table: TableLayout, place: number, key: string): string | null {
  // The records just before it are not migrated yet, so only the batch can check unique indexes.
  const migration = new RecordMigration(draft, { ...table, indexes: [] }, place);
  try {
    return migration.run(key).result === 'deleted' ? 'would delete this record' : null;
  } catch (error) {
    return `would fail again: ${messageWithTrigger(error)}`;
  }
}

/** Ends the error of a migration. A user may have chosen the key, so it must not reach a shell. */
export function repairAdvice(table: string, key: string): string {
  const path = `${table}/${/^[\w.:@/-]{1,100}$/.test(key) ? key : 'KEY'}`;
  return (
    `Correct the migration and restart, or correct the record: "rxraft get ${path}" prints it, ` +
    `"rxraft set ${path} JSON" takes it in its shape before this migration, and ` +
    `"rxraft delete ${path}" removes it`
  );
}
