/**
 * Lets a node lead whose program fits the data. Only a leader migrates, and a node is not ready
 * before that. Under an old leader, a rolling deploy would never get past its first node.
 * A node that fills an index leads only if no other can. It needs no leader to complete that.
 * The same holds for a node that lacks a trigger or can't begin one, because it refuses writes.
 */
import type { Observable } from 'rxjs';
import { distinctUntilChanged, map, merge, startWith, switchMap, timer } from 'rxjs';
import { uniqueNodes } from '../../../../../lib/index.js';
import type { NodeView, Rank } from '../../../../node/replica/internal.js';
import { revisionAt, revisionOf } from '../../../store/internal.js';
import type { AppState } from '../../data/app-state.js';
import type { TableLayout } from '../../data/layout.js';
import { ownKeys } from '../../data/layout.js';
import { undecidedNotices } from '../../data/trigger-status.js';
import { migrationTimes } from '../../wire/time-limits.js';
import { codeOf, lostLeaders } from './migration-batch.js';

export function rankByProgram(state: AppState, node: NodeView): Observable<Rank> {
  const { tracker, scheduler } = node;
  const tables = [...state.tables.values()];
  const startRevision = revisionAt(node.stored.lastData);
  const { filling, fillingChanged$ } = state.indexes;
  let current: Rank = 'usual';
  const rankNow = (): Rank => {
    // The last rank would only delay the election of a single node.
    const yielding = (): Rank =>
      uniqueNodes(tracker.current.config).length > 1 ? 'last' : 'usual';
    if (filling.size > 0) return yielding();
    if (tables.some((table) => state.missingMigration(table))) return 'last';
    const open = tables.filter((table) => state.openMigration(table));
    const lacksTrigger = state.tryRead(
      () => state.triggers.absent.length > 0 || undecidedNotices(state).length > 0,
    );
    if (open.length === 0) return lacksTrigger ? yielding() : 'usual';
    return open.every((table) => couldNotBegin(state, table, startRevision)) ? 'last' : 'first';
  };
  return merge(tracker.applied$, fillingChanged$).pipe(
    map(() => ({ rank: rankNow(), leads: tracker.current.role === 'leader' })),
    distinctUntilChanged((a, b) => a.rank === b.rank && a.leads === b.leads),
    switchMap(({ rank, leads }) => {
      const { rise, fall } = migrationTimes.rankDelaysMs[leads ? 'leader' : 'other'];
      const rises = rank === 'first' || (leads && current === 'last');
      return timer(rises ? rise : fall, scheduler).pipe(map(() => (current = rank)));
    }),
    startWith<Rank>('usual'),
  );
}

/** Then the old program can still serve the table. A restart may have corrected the migration. */
function couldNotBegin(state: AppState, table: TableLayout, startRevision: number): boolean {
  const { names, next, failure, running } = state.progressOf(table);
  if (next !== null || failure === undefined || failure.code !== codeOf(table, names.length))
    return false;
  if (running && (running.term !== undefined || running.lostLeaders < lostLeaders.yielding)) {
    return false;
  }
  const record = state.tryRead((keys) => keys.get(ownKeys.migrations + table.name)) ?? null;
  return record !== null && revisionOf(record) > startRevision;
}
