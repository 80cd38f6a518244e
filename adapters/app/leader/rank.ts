/**
 * Lets a node lead whose program fits the data. Only a leader migrates, and a node is not ready
 * before that. Under an old leader, a rolling deploy would never get past its first node.
 */
import type { Observable } from 'rxjs';
import { distinctUntilChanged, map, switchMap, timer } from 'rxjs';
import type { Rank } from '../../replica/application.js';
import { onEach } from '../../replica/duties/duty.js';
import type { NodeView } from '../../replica/node-view.js';
import type { AppState } from '../data/app-state.js';

/** A leader rises first and falls last, so it does not hand over to a node with its program. */
const delaysMs = { leader: { rise: 500, fall: 2000 }, other: { rise: 1000, fall: 0 } };

export function rankByMigrations<S>(state: AppState, node: NodeView<S>): Observable<never> {
  const { tracker, scheduler } = node;
  const tables = [...state.tables.values()];
  const rankNow = (): Rank => {
    if (tables.some((table) => state.missingMigration(table))) return 'last';
    return tables.some((table) => state.openMigration(table)) ? 'first' : 'usual';
  };
  const rank$ = tracker.applied$.pipe(
    map(rankNow),
    distinctUntilChanged(),
    switchMap((rank) => {
      const { rise, fall } = tracker.current.role === 'leader' ? delaysMs.leader : delaysMs.other;
      return timer(rank === 'first' ? rise : fall, scheduler).pipe(map(() => rank));
    }),
  );
  return onEach(rank$, (rank) => state.rank$.next(rank));
}
