/** Runs the open migrations, batch by batch. Meanwhile no command or query uses their table. */
import type { Observable } from 'rxjs';
import {
  defer,
  EMPTY,
  filter,
  finalize,
  first,
  merge,
  repeat,
  startWith,
  switchMap,
  take,
  tap,
  timer,
} from 'rxjs';
import { atDeadlines, TimeSlice } from '../../../store/internal.js';
import type { NodeView } from '../../../../node/replica/internal.js';
import type { MigrationFailure, MigrationProgress } from '../../data/indexes.js';
import type { TableLayout } from '../../data/layout.js';
import { unreadinessOf } from '../../data/notices.js';
import { describeTally, progressIn, storeProgress } from './migration-progress.js';
import type { Runtime } from '../../run/runtime.js';
import { migrationTimes, nodeTimes, patienceTimes } from '../../wire/time-limits.js';
import type { Patience } from '../supervision/announcements.js';
import type { Draft } from '../draft.js';
import type { StepResult, Waits } from './migration-batch.js';
import { lostLeaders, MigrationStep, recordsPerBatch } from './migration-batch.js';
import type { TransactionPipeline } from '../pipeline.js';

/** In a full store, a pause also ends when this part of the budget has become free. */
const freedShare = 0.01;

/** Subscribe for each term of this leader. */
export function migrateTables(
  runtime: Runtime,
  node: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const waits: Waits = new Map();
  const runs = [...runtime.state.tables.values()]
    .filter(({ migrations }) => migrations.length > 0)
    .map((table) => new Migrator(runtime, node, pipeline, table, waits).run());
  return merge(...runs);
}

class Migrator {
  /** Follows the last batch, so that few records are listed in vain. */
  private maxRecords = recordsPerBatch;
  /** A batch of this term has come close to the end of short patience. */
  private isSlow = false;
  private loggedAt: number | undefined;
  /** The progress whose tally this node has logged last. */
  private logged: MigrationProgress | undefined;

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView,
    private readonly pipeline: TransactionPipeline,
    private readonly table: TableLayout,
    private readonly waits: Waits,
  ) {}

  run(): Observable<never> {
    const { state } = this.runtime;
    return defer(() => {
      let hasPaused = false;
      this.isSlow = false;
      if (this.isOpen()) this.pipeline.firstBatches.expect(this.table);
      const pause$ = (result: StepResult): Observable<unknown> => {
        if ('records' in result) return EMPTY;
        this.onTried();
        if ('awaited' in result) {
          const changed$ = merge(this.node.tracker.applied$, state.indexes.fillingChanged$);
          return changed$.pipe(startWith(0), filter(result.awaited), take(1));
        }
        this.logTally();
        const name = state.openMigration(this.table);
        this.runtime.report(result.error, 'a migration', { kind: 'migration', name });
        return this.pause$(result.failure).pipe(finalize(() => (hasPaused = true)));
      };
      return atDeadlines(this.node, {
        next: () => {
          if (!this.isOpen()) this.onTried();
          return this.hasWork() ? 0 : Infinity;
        },
        changed$: state.indexes.fillingChanged$,
        now: state.now,
        onDue: () => this.steps$(hasPaused).pipe(switchMap(pause$)),
      });
    });
  }

  /** Runs steps under one announcement, and emits the result of the last one. */
  private steps$(hasPaused: boolean): Observable<StepResult> {
    const { pipeline } = this;
    const patience = this.patience();
    pipeline.hasCountedWork = true;
    return pipeline.announcements.announce$(patience).pipe(
      switchMap(() => pipeline.commit$((draft) => this.step(draft, hasPaused)).pipe(repeat())),
      tap((result) => 'records' in result && this.onProgress(result.records)),
      first((result) => !('records' in result) || !this.hasWork() || this.patience() !== patience),
    );
  }

  /** Short unless there is a reason, so that a frozen leader delays the migration only briefly. */
  private patience(): Patience {
    const { running, failure } = this.runtime.state.progressOf(this.table);
    const mayBeSlow =
      (running?.lostLeaders ?? 0) >= lostLeaders.patient || failure?.kind === 'loop';
    return this.isSlow || mayBeSlow ? 'long' : 'short';
  }

  private hasWork(): boolean {
    return this.isOpen() || awaitsLog(this.runtime.state.progressOf(this.table));
  }

  private isOpen(): boolean {
    const { state } = this.runtime;
    // A batch checks the unique indexes.
    if (state.fillingOf(this.table).some(({ isUnique }) => isUnique)) return false;
    return state.openMigration(this.table) !== undefined && !state.missingMigration(this.table);
  }

  private step(draft: Draft, hasPaused: boolean): StepResult {
    const progress = progressIn(draft, this.table);
    if (awaitsLog(progress)) {
      // The tally stays until a leader has logged it, so that a crash can't lose that line.
      if (this.hasLogged(progress))
        storeProgress(draft, this.table, { ...progress, tally: undefined });
      return { records: 0 };
    }
    if (!this.isOpen()) return { records: 0 };
    this.pipeline.yieldToSecondAttempt();
    const { scheduler, tracker } = this.node;
    const slice = new TimeSlice(scheduler, nodeTimes.stepMs);
    const step = new MigrationStep(
      this.pipeline,
      draft,
      this.table,
      tracker.current.term,
      this.waits,
    );
    const result = step.begin(hasPaused) ?? step.migrate(this.maxRecords, slice);
    this.isSlow ||= slice.spentMs >= patienceTimes.shortMs / 2;
    return result;
  }

  private onTried(): void {
    this.pipeline.firstBatches.onTried(this.table);
  }

  private onProgress(records: number): void {
    const { state, warn } = this.runtime;
    const now = this.node.scheduler.now();
    if (records > 0) this.onTried();
    this.maxRecords = Math.min(records === 0 ? Infinity : 4 * records + 1, recordsPerBatch);
    if (!this.hasLogged(state.progressOf(this.table))) this.logTally();
    this.loggedAt ??= now;
    if (now - this.loggedAt >= nodeTimes.progressMs && this.isOpen()) {
      this.loggedAt = now;
      warn(`${this.node.id} ${unreadinessOf(state)}`);
    }
  }

  /** Each migration is logged when it is under way, and when it is complete. */
  private hasLogged({ names, next }: MigrationProgress): boolean {
    const { logged } = this;
    return logged?.names.length === names.length && (logged.next === null) === (next === null);
  }

  private logTally(): void {
    const progress = this.runtime.state.progressOf(this.table);
    const text = describeTally(this.table.name, progress);
    if (text === null) return;
    this.logged = progress;
    this.runtime.warn(`${this.node.id}: ${text}`);
  }

  private pause$({ kind, count }: MigrationFailure): Observable<unknown> {
    const { state } = this.runtime;
    const { store } = state;
    const { scheduler, tracker } = this.node;
    const { pauses, shortestPauseMs, longestPauseMs } = migrationTimes;
    const { firstMs, factor } = pauses[kind];
    const end$ = timer(Math.min(firstMs * factor ** (count - 1), longestPauseMs), scheduler);
    const corrected$ = tracker.applied$.pipe(
      startWith(0),
      filter(() => state.progressOf(this.table).failure === undefined),
    );
    if (kind !== 'full') return merge(end$, corrected$).pipe(take(1));
    const { bytes, maxBytes } = store;
    const freed$ = timer(shortestPauseMs, scheduler).pipe(
      switchMap(() => tracker.applied$.pipe(startWith(0))),
      filter(() => store.bytes < bytes - freedShare * store.maxBytes),
    );
    // The limit of another voter rises without a restart of this node.
    const raised$ = timer(shortestPauseMs, shortestPauseMs, scheduler).pipe(
      filter(() => store.maxBytes > maxBytes),
    );
    return merge(end$, freed$, raised$).pipe(take(1));
  }
}

function awaitsLog({ next, tally }: MigrationProgress): boolean {
  return next === null && tally !== undefined;
}
