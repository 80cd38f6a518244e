/** Runs the open migrations, batch by batch. Meanwhile no command or query uses their table. */
import type { Observable } from 'rxjs';
import { defer, EMPTY, filter, from, merge, startWith, switchMap, take, tap, timer } from 'rxjs';
import { promiseOf } from '../../clock/virtual-time.js';
import type { NodeView } from '../../replica/index.js';
import { atDeadlines } from '../../store/index.js';
import type { MigrationFailure } from '../data/indexes.js';
import type { TableLayout } from '../data/layout.js';
import { unreadinessOf } from '../data/notices.js';
import { Reader } from '../data/reader.js';
import type { Runtime } from '../runtime.js';
import { slowMs } from '../runtime.js';
import type { Chain } from './chain.js';
import type { Draft } from './draft.js';
import type { BatchResult } from './migration-batch.js';
import { announcedBytes, migrateBatch, recordsPerBatch } from './migration-batch.js';

/** The pause doubles with each failure. */
const pauseMs = { shortest: 1000, afterError: 10_000, first: 60_000, longest: 3_600_000 };
/** In a full store, it also ends when this part of the budget has become free. */
const freedShare = 0.01;
export const progressMs = 10_000;

export function migrateTables(runtime: Runtime, node: NodeView, chain: Chain): Observable<never> {
  const { state } = runtime;
  const runs = [...state.tables.values()]
    .filter(({ migrations }) => migrations.length > 0)
    .map((table) => defer(() => new Migrator(runtime, node, chain, table).run()));
  return node.tracker.whileLeader(merge(...runs));
}

/** For one table, while this node leads. */
class Migrator {
  /** The records that are still to be announced. The last leader may have been lost at any. */
  private suspects = recordsPerBatch;
  /** Follows the last batch, so that few records are listed and announced in vain. */
  private maxRecords = recordsPerBatch;
  private hasPaused = false;
  private loggedAt: number;

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView,
    private readonly chain: Chain,
    private readonly table: TableLayout,
  ) {
    this.loggedAt = node.scheduler.now();
  }

  run(): Observable<never> {
    const { node, chain } = this;
    const step = (): Promise<BatchResult> =>
      promiseOf((receiver) => chain.run((draft) => this.migrate(draft), receiver), node.scheduler);
    return atDeadlines(node, {
      next: () => (this.isOpen() ? 0 : Infinity),
      changed$: this.runtime.state.indexes.fillingChanged$,
      now: this.runtime.state.now,
      onDue: () => from(step()).pipe(switchMap((result) => this.onResult(result))),
    });
  }

  private isOpen(): boolean {
    const { state } = this.runtime;
    // A batch checks the unique indexes.
    if (state.fillingOf(this.table).some(({ isUnique }) => isUnique)) return false;
    return state.openMigration(this.table) !== undefined && !state.missingMigration(this.table);
  }

  private migrate(draft: Draft): BatchResult {
    if (!this.isOpen()) return { records: 0 };
    const { scheduler } = this.node;
    const begin = scheduler.now();
    const { maxRecords, hasPaused } = this;
    const options = { maxRecords, hasPaused, isAnnounced: this.suspects > 0 };
    const result = migrateBatch(this.chain, draft, this.table, options);
    // Each further slow record would depose a leader.
    if (scheduler.now() - begin >= slowMs) this.suspects = Infinity;
    return result;
  }

  private onResult(result: BatchResult): Observable<unknown> {
    if ('failure' in result) {
      this.runtime.report(result.error, 'a migration');
      return this.pause(result.failure).pipe(tap(() => (this.hasPaused = true)));
    }
    const { state, warn } = this.runtime;
    const now = this.node.scheduler.now();
    this.suspects -= result.records;
    const isNew = state.progressOf(this.table).next === null;
    this.maxRecords = isNew ? recordsPerBatch : Math.min(4 * result.records + 1, recordsPerBatch);
    if (now - this.loggedAt >= progressMs && this.isOpen()) {
      this.loggedAt = now;
      warn(`${this.node.id} ${unreadinessOf(state)}`);
    }
    return EMPTY;
  }

  private pause({ kind, count }: MigrationFailure): Observable<unknown> {
    const { state } = this.runtime;
    const { scheduler, tracker } = this.node;
    const firstMs = kind === 'error' ? pauseMs.afterError : pauseMs.first;
    const end$ = timer(Math.min(firstMs * 2 ** (count - 1), pauseMs.longest), scheduler);
    if (kind !== 'full') return end$;
    const bytes = state.store.bytes - announcedBytes(new Reader(state));
    const freed$ = timer(pauseMs.shortest, scheduler).pipe(
      switchMap(() => tracker.applied$.pipe(startWith(0))),
      filter(() => state.store.bytes < bytes - freedShare * state.store.maxBytes),
    );
    return merge(end$, freed$).pipe(take(1));
  }
}
