/** What an operator should know about the data of an app. Each text follows the id of the node. */
import type { Key } from '../../store/internal.js';
import { allKeys, keyAfter, keyOf, withPrefix } from '../../store/internal.js';
import { timerTimes } from '../wire/time-limits.js';
import { triggerMismatches, triggerNotices, undecidedNotices } from './trigger-status.js';
import type { AppState } from './app-state.js';
import { fillText } from './app-state.js';
import type { MigrationFailure } from './indexes.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { keyOfText, keyOfValue, timersTable } from './layout.js';
import { isHeld } from './work.js';

const failureTexts: Record<MigrationFailure['kind'], string> = {
  error: 'it has failed: see onError of the leader',
  loop: 'it has run for too long: see onError of the leader',
  crash: 'several leaders were lost during it: see onError of the leader',
  full: 'the store has no room for it: delete other records',
};

export const holdNotice = 'is on hold: no timer, task or cron runs until rxraft resume';

const maxNamedTables = 5;

export function noticeOf(state: AppState): string | undefined {
  const [byTime] = state.tables.get(timersTable)?.indexes as [IndexLayout];
  const { start, end } = withPrefix(byTime.prefix + keyOfValue('failed'));
  const anHourAgo = keyOfValue(state.now() - 3_600_000 + timerTimes.keepFailedMs);
  const failed = state.store.derived.count({ start: start + anHourAgo, end });
  const notices = [...fillNotices(state), ...migrationNotices(state), ...triggerNotices(state)];
  if (isHeld(state)) notices.unshift(holdNotice);
  const unknown = unknownTables(state).join(', ');
  if (unknown !== '') {
    notices.push(`has records of tables that its program lacks (${unknown}): define or drop them`);
  }
  if (failed > 0) notices.push(`has ${failed} failed among its timers and tasks in the last hour`);
  for (const { name, indexes } of state.tables.values()) {
    for (const index of indexes) {
      const count = duplicatesOf(state, index);
      if (!count) continue;
      const where = `the unique index ${name}.${index.name}`;
      notices.push(`has ${count} duplicates in ${where}: change or delete them`);
    }
  }
  return [state.store.notice, ...notices].filter(Boolean).join('; ') || undefined;
}

/** Why the node can't serve all tables now. */
export function unreadinessOf(state: AppState): string | undefined {
  const notices = [...fillNotices(state), ...migrationNotices(state), ...undecidedNotices(state)];
  return notices.join('; ') || undefined;
}

/** The data does not fit the migrations, tables, triggers or unique indexes of the program. */
export function isAtOddsWithData(state: AppState): boolean {
  const lacksOne = [...state.tables.values()].some((table) => state.missingMigration(table));
  return (
    lacksOne ||
    triggerMismatches(state).length > 0 ||
    unknownTables(state).length > 0 ||
    [...state.indexes.duplicates.keys()].some((index) => duplicatesOf(state, index) > 0)
  );
}

/** Their number is not known before the index is complete. */
function duplicatesOf({ indexes }: AppState, index: IndexLayout): number {
  return indexes.filling.has(index) ? 0 : (indexes.duplicates.get(index) ?? 0);
}

function fillNotices(state: AppState): string[] {
  const notices = [...state.indexes.filling].map(([index, { table, next, entries }]) => {
    const written = entries && `${entries.written} of ${entries.total} entries are written`;
    return `${fillText(table, index)}: ${written ?? doneBefore(state, table, next)}`;
  });
  return notices.sort();
}

/** They name no key, because `/readyz` needs no certificate. */
function migrationNotices(state: AppState): string[] {
  return [...state.tables.values()].flatMap((table) => {
    const obstacle = state.obstacleOf(table);
    if (obstacle === null || state.missingMigration(table)) return obstacle ?? [];
    const { next, failure, running, tally } = state.progressOf(table);
    // Without `next`, the tally is that of the migration before.
    const deleted = next === null ? 0 : (tally?.deleted ?? 0);
    const done = doneBefore(state, table, table.prefix + keyOfText(next ?? ''), deleted);
    const text = `${obstacle}: ${done}${deleted > 0 ? ` (${deleted} DELETED)` : ''}`;
    if (failure?.kind === 'full') return `${text}, and ${failureTexts.full}, ${state.store.remedy}`;
    if (failure !== undefined) return `${text}, and ${failureTexts[failure.kind]}`;
    if (next !== null || running !== undefined || state.indexes.filling.size > 0) return text;
    return `${text}, and it begins when a node with this program leads`;
  });
}

/** Reads one key of each table. */
function unknownTables(state: AppState): string[] {
  const found: string[] = [];
  for (let start = withPrefix('$').end; found.length < maxNamedTables;) {
    const record = state.store.keys.scan({ ...allKeys, start }).next().value;
    if (record === undefined) break;
    const key = keyOf(record);
    const [name = ''] = key.split('/', 1);
    if (!state.tables.has(name)) found.push(name.slice(0, 64).replace(/\W/g, '?'));
    start = name === key ? keyAfter(key) : withPrefix(`${name}/`).end;
  }
  return found;
}

/** `deleted`: the records that are done, and no longer in the table. */
function doneBefore(state: AppState, table: TableLayout, end: Key, deleted = 0): string {
  const all = withPrefix(table.prefix);
  const { keys } = state.store;
  const done = keys.count({ ...all, end }) + deleted;
  return `${done} of ${keys.count(all) + deleted} records are done`;
}
