/**
 * Shows the stored records to a trigger with `existing`, in the order of their keys. Each batch
 * moves the cursor in the transaction of the trigger's writes, so each record is shown once.
 */
import type { Observable } from 'rxjs';
import { switchMap, timer } from 'rxjs';
import {
  atDeadlines,
  keyAfter,
  keyOf,
  TimeSlice,
  valueOf,
  withPrefix,
} from '../../../store/internal.js';
import { errorMessage } from '../../../../errors.js';
import type { NodeView } from '../../../../node/replica/internal.js';
import type { Key } from '../../../store/internal.js';
import type { TableLayout } from '../../data/layout.js';
import { textOfKey } from '../../data/layout.js';
import { decodeRow } from '../../data/rows.js';
import { AppError, codes, isUnavailable } from '../../wire/errors.js';
import type { Work } from '../supervision/attempts.js';
import type { Draft } from '../draft.js';
import type { TransactionPipeline } from '../pipeline.js';
import type { Runtime } from '../../run/runtime.js';
import { triggerTimes } from '../../wire/time-limits.js';
import { plainValues } from '../../model/users.js';
import { blame, triggerOf } from '../../run/blame.js';
import type { DeclaredTrigger } from '../../model/trigger.js';
import { changeTrigger, triggersIn } from './trigger-entries.js';
import { guardRow, unstoredFields } from './trigger-defaults.js';
import type { Cursor } from '../../data/triggers.js';
import { cursorKey, decodeCursor, findTrigger } from '../../data/triggers.js';

/** A batch also ends by its size and time. */
const recordsPerBatch = 250;

/** While the leader has other work, a pass pauses for this many times the length of its batch. */
const pauseFactor = 4;

interface Batch {
  readonly spentMs: number;
  /** The trigger needs a table or an index that is not ready. */
  readonly awaited?: (() => boolean) | null;
  readonly failure?: { readonly key: Key; readonly cause: unknown; readonly count: number };
}

/** For one term of a leader. */
export class Pass {
  private readonly table: TableLayout;
  private last: Batch | null = null;
  private jobsBefore = 0;

  constructor(
    private readonly runtime: Runtime,
    private readonly node: NodeView,
    private readonly pipeline: TransactionPipeline,
    private readonly trigger: DeclaredTrigger,
  ) {
    this.table = runtime.state.tables.get(trigger.table) as TableLayout;
  }

  run(): Observable<never> {
    const { node, pipeline } = this;
    const { state } = this.runtime;
    const batch$ = pipeline.commit$((draft) => this.runBatch(draft));
    return atDeadlines(node, {
      now: state.now,
      next: () => (this.hasWork() ? 0 : Infinity),
      changed$: state.indexes.fillingChanged$,
      onDue: () => batch$.pipe(switchMap((batch) => timer(this.onApplied(batch), node.scheduler))),
    });
  }

  private hasWork(): boolean {
    const { state } = this.runtime;
    if (findTrigger(state.triggers.stored, this.trigger)?.pass !== 'open') return false;
    return state.obstacleOf(this.table) === null && (this.last?.awaited?.() ?? true);
  }

  private runBatch(draft: Draft): Batch {
    const { trigger, table } = this;
    const entry = findTrigger(triggersIn(draft), trigger);
    if (entry?.pass !== 'open' || !this.hasWork()) return { spentMs: 0 };
    const slice = new TimeSlice(this.node.scheduler);
    let cursor = decodeCursor(draft.current(cursorKey(trigger)));
    const defaulted = table.defaults.map(([field]) => field);
    let { hasSeenDefault } = entry;
    let end: Omit<Batch, 'spentMs'> = {};
    // The first record stands for the batch, which must stay in one transaction.
    this.pipeline.admit(draft, [this.workAt(cursor)]).next();
    for (let count = 0; count < recordsPerBatch; count += 1) {
      // The trigger may add or delete later records, so each is looked up on its own.
      const rest = { ...withPrefix(table.prefix), start: table.prefix + cursor.next };
      const [record] = draft.list(rest, false, 1);
      if (record === undefined) {
        draft.write(cursorKey(trigger), null);
        changeTrigger(draft, trigger, { pass: 'complete' });
        return { spentMs: 0 };
      }
      const key = keyOf(record).slice(table.prefix.length);
      try {
        const value = valueOf(record);
        const row = decodeRow(table, value);
        if (!hasSeenDefault && unstoredFields(defaulted, value).length > 0) {
          hasSeenDefault = true;
          changeTrigger(draft, trigger, { hasSeenDefault });
        }
        guardRow(draft, entry, textOfKey(key), row, value);
        this.show(draft, cursor, key, row);
      } catch (cause) {
        const { awaited } = draft;
        const isHeld = isUnavailable(cause) && awaited !== null;
        if (!isHeld) cursor = { ...cursor, failures: cursor.failures + 1 };
        end = isHeld ? { awaited } : { failure: { key, cause, count: cursor.failures } };
        break;
      }
      cursor = { next: keyAfter(key), failures: 0 };
      if (draft.isLarge || slice.isOver) break;
    }
    draft.put(cursorKey(trigger), plainValues.encode(cursor));
    return { ...end, spentMs: slice.spentMs };
  }

  private show(draft: Draft, cursor: Cursor, key: Key, row: unknown): void {
    const work = this.workAt(cursor);
    const show = (): void => draft.triggerQueue().show(this.trigger, key, row);
    this.pipeline.attempt(work, () => draft.run(work.name, this.runtime.limits.recordsRead, show));
  }

  /** The first batch of a term may have deposed the last leader. */
  private workAt({ next, failures }: Cursor): Work {
    const name = `trigger ${this.trigger.name}`;
    return { id: `${name} ${failures} ${next}`, name, isRepeated: this.last === null };
  }

  /** Returns the pause before the next batch. */
  private onApplied(batch: Batch): number {
    const { failure, spentMs } = batch;
    const { jobCount } = this.pipeline;
    const isAlone = jobCount === this.jobsBefore + 1;
    if (failure && failure.key !== this.last?.failure?.key) this.report(failure.key, failure.cause);
    this.jobsBefore = jobCount;
    this.last = batch;
    if (failure !== undefined) {
      const isAborted = failure.cause instanceof AppError && failure.cause.code === codes.aborted;
      const { firstMs, longestMs } = triggerTimes.pauses[isAborted ? 'aborted' : 'error'];
      return Math.min(firstMs * 2 ** (failure.count - 1), longestMs);
    }
    const passes = this.runtime.state.triggers.stored.filter(
      ({ pass, isRemoved }) => pass === 'open' && !isRemoved,
    );
    return isAlone
      ? 0
      : Math.min(spentMs * pauseFactor * passes.length, triggerTimes.longestRestMs);
  }

  private report(key: Key, cause: unknown): void {
    const { name, table } = this.trigger;
    const text =
      `at the key ${JSON.stringify(textOfKey(key))} of ${table}: ${errorMessage(cause)}. ` +
      'The pass stays at this record, and tries again until it succeeds';
    const error = blame(triggerOf(cause) ?? name, new Error(text, { cause }));
    this.runtime.statistics.of(name)?.explain(`The pass has failed ${text}`);
    this.runtime.report(error, `the pass of ${name}`, { kind: 'trigger', name });
  }
}
