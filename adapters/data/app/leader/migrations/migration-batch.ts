/**
 * Migrates the next records of a table. Each batch stores its progress in its own transaction, so
 * each record is migrated once. A batch that fails stores only its failure.
 */
import type { TimeSlice } from '../../../store/internal.js';
import { digestOf } from '../../../../node/replica/internal.js';
import { keyOf, revisionOf, toBytes, withPrefix } from '../../../store/internal.js';
import type { MigrationFailure, MigrationProgress, MigrationTally } from '../../data/indexes.js';
import type { TableLayout } from '../../data/layout.js';
import { keyOfText, ownKeys, textOfKey } from '../../data/layout.js';
import type { Reader } from '../../data/reader.js';
import { sumOfEffects } from '../../data/trigger-effects.js';
import { AppError, codes, isUnavailable } from '../../wire/errors.js';
import { openPlaceOf, progressIn, storeProgress } from './migration-progress.js';
import { NeedsTriggerMode, RecordMigration } from './migration-record.js';
import { repairAdvice } from './migration-repair.js';
import { RanTooLong } from '../../run/run-limit.js';
import { rulesOf } from '../../model/migration.js';
import type { Migration } from '../../model/table.js';
import { messageWithTrigger, triggerOf } from '../../run/blame.js';
import type { Draft } from '../draft.js';
import { hasEndedInOrder } from '../supervision/orderly-ends.js';
import type { TransactionPipeline } from '../pipeline.js';

/** A batch also ends by its size and time. */
export const recordsPerBatch = 250;

/** Fewer records say too little about the growth of their table. */
const minSample = 50;

/**
 * What follows when this many leaders in a row were lost without storing a batch: followers wait
 * for slow records; the migration pauses; before its first batch, the old program leads again.
 */
export const lostLeaders = { patient: 2, pausing: 3, yielding: 5 };

/** For each table whose migration has to wait: the table that one of its triggers needs. */
export type Waits = Map<string, string>;

/** It counts only when its transaction is applied. `awaited` says when the batch can run. */
export type StepResult =
  | { readonly records: number }
  | { readonly awaited: () => boolean }
  | { readonly failure: MigrationFailure; readonly error: Error };

class DeletesTooMany extends AppError {
  /** `deleted`: in the stored batches. */
  constructor(mayDelete: number, deleted: number) {
    super(
      codes.limit,
      `it would delete more records than its mayDelete of ${mayDelete}, and has stopped after ` +
        `deleting ${deleted}, which count. That is an option of migration(). Correct the ` +
        'migration, or raise mayDelete, and restart',
    );
  }
}

/** One transaction of the first open migration of a table. */
export class MigrationStep {
  private readonly progress: MigrationProgress;
  /** Of the stored progress. 0: that is not applied yet. */
  private readonly revision: number;
  private readonly place: number;
  private readonly code: number;
  /** Of this code, in a row. */
  private readonly failures: number;

  constructor(
    private readonly pipeline: TransactionPipeline,
    private readonly draft: Draft,
    private readonly layout: TableLayout,
    private readonly term: number,
    private readonly waits: Waits,
  ) {
    const stored = draft.get(ownKeys.migrations + layout.name);
    this.revision = stored === null ? 0 : revisionOf(stored);
    this.progress = progressIn(draft, layout);
    const { failure } = this.progress;
    this.place = openPlaceOf(this.progress);
    this.code = codeOf(layout, this.place);
    this.failures = failure?.code === this.code ? failure.count : 0;
  }

  /**
   * Stores this leader's term before its first batch, so that the next leader can count a loss.
   * Null: the term is stored already. `hasPaused`: this leader has waited after a failure.
   */
  begin(hasPaused: boolean): StepResult | null {
    const { progress, code, term } = this;
    if (this.place >= this.layout.migrations.length) return { records: 0 };
    const last = progress.running?.code === code ? progress.running : undefined;
    if (last?.term === term) return null;
    const isLost = last?.term !== undefined && !hasEndedInOrder(this.draft, last.term);
    const running = { code, lostLeaders: (last?.lostLeaders ?? 0) + Number(isLost) };
    if (running.lostLeaders < lostLeaders.pausing || hasPaused) {
      this.store({ ...progress, running: { ...running, term } });
      return { records: 0 };
    }
    const text =
      `${running.lostLeaders} leaders in a row were lost in the batch that begins there. It goes ` +
      'on after a pause: check their network, and whether the migration ends its process';
    const count = running.lostLeaders - lostLeaders.pausing + 1;
    const failure = { kind: 'crash', key: this.nextKeys(1)[0] ?? '', code, count } as const;
    this.store({ ...progress, failure, running });
    return { failure, error: this.errorAt(failure, new AppError(codes.aborted, text)) };
  }

  migrate(maxRecords: number, slice: TimeSlice): StepResult {
    const { draft, layout, place, progress, term, code } = this;
    if (this.revision === 0) return { records: 0 };
    const [own] = layout.migrations[place] as [string, Migration];
    const name = `migration ${this.name}`;
    const migration = new RecordMigration(draft, layout, place);
    const { table } = migration;
    const { mayDelete } = migration.rules;
    const tally = this.tallySoFar();
    const deletedBefore = tally.deleted;
    const effects = [...(tally.effects ?? [])];
    const keys = this.nextKeys(maxRecords);
    let records = 0;
    for (const key of keys) {
      const work = { id: `${name} ${this.revision} ${key}`, name, isRepeated: false };
      try {
        const migrated = this.pipeline.attempt(work, () => migration.run(key));
        if (migrated.result === 'deleted' && tally.deleted >= mayDelete) {
          throw new DeletesTooMany(mayDelete, deletedBefore);
        }
        tally[migrated.result] += 1;
        effects.push(...migrated.effects);
      } catch (cause) {
        return this.onError(key, cause);
      }
      records += 1;
      if (draft.isLarge || slice.isOver) break;
    }
    const last = keys[records - 1];
    const rest = last === undefined ? table.take(0) : table.after(last);

    // Before the first batch is stored, the old program can still return. So that one looks ahead.
    const looksAhead = progress.next === null && records >= minSample;
    if (looksAhead || draft.room < 0) {
      const growth = draft.growth();
      const expected = growth * (1 + rest.count() / records);
      if ((looksAhead ? expected : growth) > Math.max(draft.freeBytes, 0)) {
        return this.fail('full', keys[0] ?? '', fullError(draft.state, expected - draft.freeBytes));
      }
    }
    const names = [...progress.names.slice(0, place), own];
    const next = rest.take(1).keys()[0] ?? null;
    const isEmpty = progress.next === null && records === 0;
    const sums = effects.length > 0 && { effects: sumOfEffects(effects) };
    this.store({
      names,
      next,
      tally: isEmpty ? undefined : { ...tally, ...sums },
      ...(next !== null && { running: { term, code, lostLeaders: 0 } }),
    });
    return { records };
  }

  /** Such as `addPrice of seats`. */
  private get name(): string {
    return `${this.layout.migrations[this.place]?.[0] ?? ''} of ${this.layout.name}`;
  }

  /** Before the first batch, the stored progress has the revision of `begin`. */
  private tallySoFar(): MigrationTally {
    const { next, tally } = this.progress;
    const none = { changed: 0, unchanged: 0, deleted: 0 };
    if (next === null) return { ...none, firstRevision: this.revision };
    return { ...none, firstRevision: null, ...tally };
  }

  private nextKeys(count: number): string[] {
    const { prefix } = this.layout;
    const range = { ...withPrefix(prefix), start: prefix + keyOfText(this.progress.next ?? '') };
    const records = this.draft.listSome(range, count);
    return records.map((record) => textOfKey(keyOf(record).slice(prefix.length)));
  }

  /** A trigger may need another table or a new index. The batch waits, unless that can't end. */
  private onError(key: string, cause: unknown): StepResult {
    const { draft, layout, waits } = this;
    const { awaited, awaitedTable } = draft;
    if (cause instanceof RanTooLong) return this.fail('loop', key, cause);
    if (!isUnavailable(cause) || awaited === null) {
      const isFull = cause instanceof AppError && cause.code === codes.full;
      return this.fail(isFull ? 'full' : 'error', key, cause);
    }
    for (let table = awaitedTable ?? undefined; table !== undefined; table = waits.get(table)) {
      if (table !== layout.name) continue;
      const text =
        `trigger ${triggerOf(cause) ?? 'code'} uses records of ${awaitedTable} that are not ` +
        'migrated yet: let it avoid them while its change has a "migration"';
      return this.fail('error', key, new Error(text));
    }
    if (awaitedTable !== null) waits.set(layout.name, awaitedTable);
    draft.undo();
    return { awaited };
  }

  private fail(kind: MigrationFailure['kind'], key: string, cause: unknown): StepResult {
    const { names, next, tally } = this.progress;
    const failure = { kind, key, code: this.code, count: this.failures + 1 };
    this.draft.undo();
    this.store({ names, next, tally, failure });
    return { failure, error: this.errorAt(failure, cause) };
  }

  private store(progress: MigrationProgress): void {
    storeProgress(this.draft, this.layout, progress);
  }

  private errorAt({ kind, key }: MigrationFailure, cause: unknown): Error {
    const breaksRule = cause instanceof DeletesTooMany || cause instanceof NeedsTriggerMode;
    const hasAdvice = kind === 'full' || kind === 'crash' || breaksRule;
    const advice = hasAdvice ? '' : `. ${repairAdvice(this.layout.name, key)}`;
    const reason = messageWithTrigger(cause) + advice;
    const text = `${this.name}, at the key ${JSON.stringify(key)}: ${reason}`;
    if (!(cause instanceof AppError)) return new Error(text, { cause });
    return Object.assign(new AppError(cause.code, text), { cause });
  }
}

/** The digest of the name, the source text and the options of a migration. */
export function codeOf({ migrations }: TableLayout, place: number): number {
  const [name, migrate] = migrations[place] ?? [];
  const { change, mayDelete, triggers } = migrate ? rulesOf(migrate) : {};
  const parts = change === migrate ? [change] : [change, mayDelete, triggers];
  return digestOf(toBytes(keyOfText(String([name, ...parts]))));
}

function fullError({ store }: Reader['state'], missingBytes: number): AppError {
  const neededBytes = Math.ceil(store.maxBytes + missingBytes);
  const text =
    `the store would be full: it needs a maxStateBytes above about ${neededBytes}, so delete ` +
    `other records, let the migration return less, ${store.remedy}`;
  return new AppError(codes.full, text);
}
