/** Reads, stores and describes how far the migrations of a table are. */
import type { AppState } from '../../data/app-state.js';
import { decodeRecord } from '../../data/app-state.js';
import type { MigrationCounts, MigrationProgress } from '../../data/indexes.js';
import type { TableLayout } from '../../data/layout.js';
import { keyOfText, ownKeys } from '../../data/layout.js';
import { describeEffects } from '../../data/trigger-effects.js';
import type { Draft } from '../draft.js';
import { plainValues } from '../../model/users.js';

/** Includes the writes that are not applied yet. */
export function progressIn(draft: Draft, { name }: TableLayout): MigrationProgress {
  const stored = decodeRecord(draft.get(ownKeys.migrations + name));
  return (stored as MigrationProgress | undefined) ?? { names: [], next: null };
}

export function storeProgress(draft: Draft, table: TableLayout, progress: MigrationProgress): void {
  const fields = Object.entries(progress).filter(([, value]) => value !== undefined);
  draft.put(ownKeys.migrations + table.name, plainValues.encode(Object.fromEntries(fields)));
}

/** The place of the first migration that is not complete. */
export function openPlaceOf({ names, next }: MigrationProgress): number {
  return names.length - Number(next !== null);
}

/** The last migration that the record with this key has passed. */
export function lastPassed(
  progress: MigrationProgress | undefined,
  key: string,
): string | undefined {
  return progress?.names[passedMigrations(progress, key) - 1];
}

/** The number of migrations that this record has passed. */
export function passedMigrations(progress: MigrationProgress, key: string): number {
  const hasPassed = progress.next !== null && keyOfText(key) < keyOfText(progress.next);
  return openPlaceOf(progress) + Number(hasPassed);
}

/** The name of the next migration that this record will pass. */
export function awaitedMigration(
  state: AppState,
  table: TableLayout,
  key: string,
): string | undefined {
  return table.migrations[passedMigrations(state.progressOf(table), key)]?.[0];
}

/** Such as `1,200 changed, 3 unchanged, 0 deleted`. */
export function describeCounts({ changed, unchanged, deleted }: MigrationCounts): string {
  return Object.entries({ changed, unchanged, [deleted > 0 ? 'DELETED' : 'deleted']: deleted })
    .map(([word, count]) => `${count.toLocaleString('en-US')} ${word}`)
    .join(', ');
}

/** For the log. Null: there is nothing to report. */
export function describeTally(table: string, progress: MigrationProgress): string | null {
  const { names, next, tally } = progress;
  if (tally === undefined) return null;
  const { firstRevision } = tally;
  const phase = next === null ? 'is complete' : 'is under way';
  const origin =
    firstRevision === null
      ? 'An older rxraft has migrated the first records, which are not counted'
      : `Its first revision is ${firstRevision}: ` +
        `--at ${firstRevision} reads the table as it was before`;
  const counts = `the migration ${names.at(-1)} of ${table} ${phase}: ${describeCounts(tally)}`;
  return [counts, ...describeEffects(tally.effects ?? []), origin].join('. ');
}
