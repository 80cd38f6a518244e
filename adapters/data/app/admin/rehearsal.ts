/**
 * Runs the open migrations of an app on a private copy of its data. There is no node, so no timer,
 * task or cron can run. A record that fails leaves the copy, and the migration goes on.
 */
import { asyncScheduler } from 'rxjs';
import { keyAfter, keyOf, TimeSlice, withPrefix } from '../../store/internal.js';
import { recordText } from './record-text.js';
import type { AppState } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import { Table } from '../data/database.js';
import type { MigrationCounts } from '../data/indexes.js';
import type { TableLayout } from '../data/layout.js';
import { keyOfText, textOfKey } from '../data/layout.js';
import type { TriggerEffect } from '../data/trigger-effects.js';
import { sumOfEffects } from '../data/trigger-effects.js';
import { rulesOf } from '../model/migration.js';
import type { Migration } from '../model/table.js';
import { Branch } from '../leader/branch.js';
import type { Draft } from '../leader/draft.js';
import { recordsPerBatch } from '../leader/migrations/migration-batch.js';
import type { RunLimit } from '../run/run-limit.js';
import { RanTooLong } from '../run/run-limit.js';
import { Statistics } from '../run/statistics.js';
import { nodeTimes } from '../wire/time-limits.js';
import { messageWithTrigger } from '../run/blame.js';
import { changeTrigger, updateTriggers } from '../leader/triggers/trigger-entries.js';
import type { TriggerReporting } from '../leader/triggers/trigger-queue.js';
import { openPlaceOf, storeProgress } from '../leader/migrations/migration-progress.js';
import type { Migrated } from '../leader/migrations/migration-record.js';
import { RecordMigration } from '../leader/migrations/migration-record.js';

export type RecordOutcome = keyof MigrationCounts | 'failed';

export interface Sample {
  readonly key: string;
  readonly before: string;
  readonly after?: string | undefined;
  readonly error?: string | undefined;
}

export interface MigrationReport {
  readonly table: string;
  readonly name: string;
  /** The records that had not passed it yet. */
  readonly total: number;
  readonly counts: Record<RecordOutcome, number>;
  readonly mayDelete: number;
  /** By the cluster, before it stopped. They count towards `mayDelete`. */
  readonly deletedBefore: number;
  effects: readonly TriggerEffect[];
  /** It has no samples, because keys and errors can reveal secrets, too. */
  readonly isSecret: boolean;
  readonly samples: Record<RecordOutcome, Sample[]>;
  /** Too many records were slow, so the others and the later migrations were not tried. */
  isCutShort: boolean;
}

interface Tried {
  readonly key: string;
  readonly outcome: RecordOutcome;
  readonly effects: readonly TriggerEffect[];
  readonly error?: string;
}

const maxSamples = { changed: 3, unchanged: 0, deleted: 5, failed: 10 };

/** Each of them takes `maxRunMs`. */
export const maxSlowRecords = 3;

export class AppRehearsal {
  /** The last one is under way. */
  readonly reports: MigrationReport[] = [];
  /** Of the current migration: the errors of the records that have run for too long. */
  private readonly slow = new Map<string, RanTooLong>();
  private readonly secretTables: readonly string[];
  private readonly reporting: TriggerReporting;
  private readonly begun = new Set<string>();
  private transactions = 0;

  constructor(
    private readonly state: AppState,
    private readonly runLimit: RunLimit,
    private readonly signal?: AbortSignal,
  ) {
    this.reporting = {
      statistics: new Statistics(state.triggers.app, state.now),
      runLimit,
      clock: asyncScheduler,
    };
    this.secretTables = [...state.tables.keys()].filter((name) => state.secrets.hasTable(name));
  }

  async run(): Promise<void> {
    for (const table of this.state.tables.values()) await this.migrateAll(table);
  }

  private async migrateAll(table: TableLayout): Promise<void> {
    const { state, begun } = this;
    if (begun.has(table.name)) return;
    begun.add(table.name);
    while (state.openMigration(table) !== undefined && !state.missingMigration(table)) {
      if ((await this.migrate(table)).isCutShort) break;
    }
  }

  private async migrate(table: TableLayout): Promise<MigrationReport> {
    const { state } = this;
    const progress = state.progressOf(table);
    const { prefix } = table;
    const rest = { ...withPrefix(prefix), start: prefix + keyOfText(progress.next ?? '') };
    const [name, migrate] = table.migrations[openPlaceOf(progress)] as [string, Migration];
    const deletedBefore = progress.next === null ? 0 : (progress.tally?.deleted ?? 0);
    const report: MigrationReport = {
      table: table.name,
      name,
      total: state.store.keys.count(rest),
      counts: { changed: 0, unchanged: 0, deleted: 0, failed: 0 },
      mayDelete: rulesOf(migrate).mayDelete,
      deletedBefore,
      effects: [],
      samples: { changed: [], unchanged: [], deleted: [], failed: [] },
      isSecret: this.secretTables.includes(table.name),
      isCutShort: false,
    };
    this.reports.push(report);
    this.slow.clear();
    for (;;) {
      await state.store.file?.makeRoom();
      await new Promise((resolve) => asyncScheduler.schedule(resolve));
      this.signal?.throwIfAborted();
      const branch = new Branch(state, this.reporting);
      const draft = branch.newDraft();
      // No operator can dismiss a trigger in this copy.
      for (const each of state.triggers.absent) changeTrigger(draft, each, { isRemoved: true });
      if (state.triggers.waiting.length > 0) updateTriggers(draft);
      const records = draft.listSome(rest, recordsPerBatch);
      const keys = records.map((record) => textOfKey(keyOf(record).slice(prefix.length)));
      const batch = state.read(() => this.tryBatch(draft, table, keys));
      if (batch === null) continue;
      // As on a leader, the batch waits for the migrations of a table that a trigger needs.
      if (draft.awaitedTable !== null && !this.begun.has(draft.awaitedTable)) {
        this.reports.pop();
        await this.migrateAll(state.tables.get(draft.awaitedTable) as TableLayout);
        this.reports.push(report);
        continue;
      }
      for (const tried of batch) {
        this.count(report, draft, tried);
        rest.start = keyAfter(prefix + keyOfText(tried.key));
      }
      report.effects = sumOfEffects([...report.effects, ...batch.flatMap((each) => each.effects)]);
      if (keys.length === 0) {
        const names = [...progress.names.slice(0, openPlaceOf(progress)), report.name];
        storeProgress(draft, table, { names, next: null });
      }
      this.transactions += 1;
      const position = { term: 0, index: this.transactions, offset: 0 };
      state.store.apply(branch.link(draft.writes), position);
      report.isCutShort = batch.some(({ key }) => this.endsAt(key));
      if (keys.length === 0 || report.isCutShort) return report;
    }
  }

  /** Null: a loop was stopped by force, which may have torn the draft. Try the batch again. */
  private tryBatch(draft: Draft, table: TableLayout, keys: readonly string[]): Tried[] | null {
    const batch: Tried[] = [];
    const migration = new RecordMigration(draft, table, openPlaceOf(this.state.progressOf(table)));
    const stop = this.runLimit.watch('the migration', () => {
      const slice = new TimeSlice(asyncScheduler, nodeTimes.stepMs);
      for (const key of keys) {
        batch.push(this.tryRecord(draft, table, migration, key));
        if (draft.isLarge || slice.isOver || draft.awaitedTable !== null || this.slow.has(key))
          return;
      }
    });
    if (stop === null) return batch;
    this.slow.set(keys[batch.length] ?? '', stop);
    return null;
  }

  private tryRecord(
    draft: Draft,
    table: TableLayout,
    migration: RecordMigration,
    key: string,
  ): Tried {
    const { length } = draft.writes;
    try {
      const stop = this.slow.get(key);
      if (stop !== undefined) throw stop;
      const run = (): Migrated => migration.run(key);
      const { result, effects } = this.runLimit.run('the migration', draft, asyncScheduler, run);
      return { key, outcome: result, effects };
    } catch (error) {
      if (error instanceof RanTooLong) this.slow.set(key, error);
      draft.undo(length);
      new Table(draft, { ...table, beforeDelete: undefined, skipsTriggers: true }).delete(key);
      return { key, outcome: 'failed', effects: [], error: messageWithTrigger(error) };
    }
  }

  private endsAt(key: string): boolean {
    return this.slow.size >= maxSlowRecords && this.slow.has(key);
  }

  /** Call it before the draft is applied. */
  private count(report: MigrationReport, draft: Draft, { key, outcome, error }: Tried): void {
    const samples = report.samples[outcome];
    report.counts[outcome] += 1;
    if (report.isSecret || samples.length >= maxSamples[outcome]) return;
    const path = keyOfText(`${report.table}/${key}`);
    const before = recordText(decodeRecord(this.state.store.keys.get(path)));
    const after = outcome === 'changed' ? recordText(decodeRecord(draft.peek(path))) : undefined;
    samples.push({ key, before, after, error });
  }
}
