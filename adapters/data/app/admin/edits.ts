/** Runs the writes of an operator on the leader, as one call among the commands. */
import type { SchedulerLike } from 'rxjs';
import { keyOf, revisionOf, TimeSlice } from '../../store/internal.js';
import type { StoredRecord } from '../../store/internal.js';
import { nextFiring } from '../model/calendar.js';
import { decodeRecord } from '../data/app-state.js';
import { Table } from '../data/database.js';
import { collisionsOf, indexChanges } from '../data/entries.js';
import type { TableLayout } from '../data/layout.js';
import { isIndexKey, keyOfText, textOfKey, timersTable } from '../data/layout.js';
import { stepBytes } from '../data/reader.js';
import type { TriggerEffect } from '../data/trigger-effects.js';
import type { App } from '../model/define.js';
import type { ErrorFields } from '../wire/errors.js';
import { AppError, codes, isUnavailable, Refused } from '../wire/errors.js';
import type { Timer } from '../leader/commands/context.js';
import { timersOf } from '../leader/commands/context.js';
import type { Draft } from '../leader/draft.js';
import { isHeldIn } from '../leader/background/hold.js';
import {
  clearFailureAt,
  correctRecord,
  isMigratedHere,
} from '../leader/migrations/migration-repair.js';
import { procedureOf } from '../model/procedures.js';
import type { Runtime } from '../run/runtime.js';
import { isFault } from '../run/runtime.js';
import { nodeTimes } from '../wire/time-limits.js';
import { triggerOf } from '../run/blame.js';
import { plainValues } from '../model/users.js';
import { checkedRecord, isStoredAs } from './checks.js';
import { adminCodes, noSuchTable } from './errors.js';
import type { Import, ImportProgress, Outcome } from './import-part.js';
import { ImportPart } from './import-part.js';

/** The name of the call. Its input is a list of edits. */
export const editCall = '$edit';

/** Its input is an `Import` with `edits`. */
export const importCall = '$import';

/** With the earlier calls of a batch, they still fit a transaction. */
export const maxEdits = { count: 500, bytes: 256 << 10 };

export interface EditOptions {
  /** Only if the record still has this revision. 0: only if there is no record. */
  readonly ifRevision?: number | undefined;
  /** With `ifRevision: 0`: an existing record is no error. */
  readonly skipsExisting?: boolean | undefined;
  /** Stores fields that the schema does not know. Default: only those that are stored already. */
  readonly keepsUnknown?: boolean | undefined;
  /** For an import with all triggers: the line is from an export, whose totals include it. */
  readonly isTriggered?: boolean | undefined;
}

export type Edit<Record> = EditOptions & {
  readonly table: string;
  readonly key: string;
  /** The node of the operator knows that the table is secret, and has checked the role. */
  readonly isSecret?: true;
} & (
    | { readonly type: 'set'; readonly record: Record }
    | { readonly type: 'delete' | 'retry' | 'cancel' | 'skip' }
  );

export interface Edited {
  /** The first edits are done, this many. Without an error, send the others again. */
  readonly count: number;
  /** The positions of those among them that have left an existing record alone. */
  readonly skipped?: readonly number[] | undefined;
  /** The positions of the skipped edits that differ from their records. */
  readonly different?: readonly number[] | undefined;
  /** Only for an import with `skipsExisting`: the edits among them that were refused. */
  readonly refused?: readonly Refusal[] | undefined;
  /** Only for an import: what triggers have done in these edits. */
  readonly effects?: readonly TriggerEffect[] | undefined;
  /** Only for an import: send it with the next part. */
  readonly progress?: ImportProgress | undefined;
  /** Why the next one was refused. */
  readonly error?: ErrorFields | undefined;
}

type Refusal = readonly [position: number, error: ErrorFields];

/** These refusals are about a whole import, so they also stop one with `--missing`. */
export const stoppingCodes: readonly string[] = [adminCodes.doubling, codes.full];

/** With one more refusal, the result still fits into the outcome of a call. */
const maxRefusalsLength = 16 << 10;

export function runEdits(
  runtime: Runtime,
  draft: Draft,
  edits: readonly Edit<Uint8Array>[],
  clock: SchedulerLike,
  part?: Import,
): Edited {
  const slice = new TimeSlice(clock, nodeTimes.stepMs);
  let count = 0;
  let skipped: number[] | undefined;
  const different: number[] = [];
  let refused: Refusal[] | undefined;
  let refusalsLength = 0;
  let readBytes = 0;
  let written = 0;
  const keys = new Set<string>();
  const imported = part && new ImportPart(draft, part);
  const edited = (error?: ErrorFields): Edited => ({
    count,
    skipped,
    different: skipped && different,
    refused,
    effects: imported?.effects,
    progress: imported?.progress,
    error,
  });
  for (const edit of edits) {
    const key = keyOfText(`${edit.table}/${edit.key}`);
    // A second edit of a record needs a revision of its own.
    if (readBytes > stepBytes || refusalsLength > maxRefusalsLength || keys.has(key)) break;
    keys.add(key);
    readBytes += draft.peek(key)?.length ?? 0;
    const { length } = draft.writes;
    try {
      const run = (): Outcome =>
        draft.run('an edit', Infinity, () => runEdit(runtime.app, draft, edit));
      const outcome = imported ? imported.run(edit, run) : run();
      if (outcome !== 'done') (skipped ??= []).push(count);
      if (outcome === 'different') different.push(count);
    } catch (cause) {
      if (isUnavailable(cause)) {
        // The edit needs a new index. As the first of a call, it waits like a command.
        if (count === 0) throw cause;
        break;
      }
      const error = refusalOf(runtime, clock, cause);
      if (!imported || !edit.skipsExisting || stoppingCodes.includes(error.code))
        return edited(error);
      (refused ??= []).push([count, error]);
      refusalsLength += JSON.stringify(error).length;
    }
    count += 1;
    // Triggers and the cascades of a login write other records, too.
    written += draft.writes.slice(length).filter((write) => !isIndexKey(write.key)).length;
    if (written >= maxEdits.count || draft.loggedBytes > maxEdits.bytes || slice.isOver) break;
  }
  return edited();
}

/** Throws an error that is no refusal. */
function refusalOf({ report }: Runtime, clock: SchedulerLike, error: unknown): ErrorFields {
  const trigger = triggerOf(error);
  if (trigger === undefined) {
    if (error instanceof AppError) return error.toJSON();
    throw error;
  }
  // The watchdog may stop this job, so `onError` runs after it.
  if (isFault(error)) clock.schedule(() => report(error, 'an edit', { kind: 'edit' }));
  return triggerError(trigger, error);
}

/** The text of an exception may have data that this operator must not read. */
function triggerError(trigger: string, error: unknown): ErrorFields {
  if (error instanceof AppError) {
    const fields = error.toJSON();
    return { ...fields, data: undefined, message: `trigger ${trigger}: ${fields.message}` };
  }
  const text = `the trigger ${trigger} has failed: the log of the leader has the reason`;
  return new AppError(codes.internal, text).toJSON();
}

function runEdit(app: App, draft: Draft, edit: Edit<Uint8Array>): Outcome {
  const table = draft.state.tables.get(edit.table);
  if (table === undefined) throw noSuchTable(draft.state, edit.table);
  if (!edit.isSecret && draft.state.secrets.hasTable(table.name)) {
    const text = `${table.name} is secret: ask a node with the leader's program, as an admin`;
    throw new AppError(adminCodes.forbidden, text);
  }
  const stored = draft.peek(table.prefix + keyOfText(edit.key));
  if (edit.type === 'set' && edit.skipsExisting && edit.ifRevision === 0 && stored !== null) {
    const isEqual = isStoredAs(table, plainValues.decode(edit.record), decodeRecord(stored));
    return isEqual ? 'equal' : 'different';
  }
  requireRevision(stored, edit);
  if ((table.name === timersTable) !== ['retry', 'cancel', 'skip'].includes(edit.type)) {
    throw new AppError(codes.invalid, 'use retry or cancel for a timer, and only for a timer');
  }
  const isCorrection = clearFailureAt(draft, table, edit.key);
  if (edit.type === 'set' && isCorrection && isMigratedHere(draft, table)) {
    // The line of an import has the new shape, and would be migrated a second time.
    if (edit.ifRevision === undefined) {
      const text = `the migration ${draft.state.openMigration(table)} fails at this record`;
      throw new AppError(adminCodes.needsRevision, `${text}: correct it with rxraft set`);
    }
    correctRecord(draft, table, edit.key, plainValues.decode(edit.record));
  } else if (edit.type === 'set') set(draft, table, edit, decodeRecord(stored));
  else if (stored === null) throw new AppError(adminCodes.missing, 'not found');
  else if (edit.type === 'retry') retry(app, draft, edit.key, decodeRecord(stored) as Timer);
  else if (edit.type === 'cancel') cancel(draft, edit.key, decodeRecord(stored) as Timer);
  else if (edit.type === 'skip') skip(draft, edit.key, decodeRecord(stored) as Timer);
  // Also during a migration, which may be failing at this record.
  else new Table(draft, table).delete(edit.key);
  return 'done';
}

/** A record that is not applied yet has the revision 0, and so matches none. */
function requireRevision(stored: StoredRecord | null, { ifRevision }: EditOptions): void {
  if (ifRevision === 0 && stored !== null) throw conflict('the record exists already');
  if (ifRevision && (stored === null || revisionOf(stored) !== ifRevision)) {
    throw conflict('the record has changed since it was read: read it again');
  }
}

function set(
  draft: Draft,
  table: TableLayout,
  edit: Edit<Uint8Array> & { readonly type: 'set' },
  before: unknown,
): void {
  const obstacle = draft.state.obstacleOf(table);
  if (obstacle !== null) throw conflict(`the leader ${obstacle}`);
  const known = edit.keepsUnknown ? plainValues.decode(edit.record) : before;
  const record = checkedRecord(table, plainValues.decode(edit.record), known);
  // The record has passed the schema, which must not transform it twice.
  try {
    new Table(draft, { ...table, schema: null }).set(edit.key, record);
  } catch (error) {
    if (!(error instanceof Refused) || triggerOf(error) !== undefined) throw error;
    throw new Refused(error.code, error.message, rivalOf(draft, table, edit.key, record));
  }
}

/** `TABLE/KEY` of a record that has a unique value of this one. */
function rivalOf(
  draft: Draft,
  table: TableLayout,
  key: string,
  record: unknown,
): string | undefined {
  for (const { index, added } of indexChanges(table, keyOfText(key), undefined, record)) {
    if (draft.state.indexes.filling.has(index)) continue;
    const same = added && collisionsOf(index, added);
    const rival = same && draft.list(same, false, 2).find((entry) => keyOf(entry) !== added.key);
    if (rival) return textOfKey(table.prefix + keyOf(rival).slice(revisionOf(rival)));
  }
  return undefined;
}

/** It keeps its id, which is the idempotency key of a task. A failed one gets all its attempts. */
function retry(app: App, draft: Draft, key: string, timer: Timer): void {
  if (timer.queue === 'cron') throw conflict("a cron can't be retried: it runs at its next time");
  if (isHeldIn(draft)) {
    throw conflict('the app is on hold, so no timer or task runs: run rxraft resume first');
  }
  const queue = procedureOf(app, timer.name)?.kind;
  if (queue !== 'command' && queue !== 'task') {
    throw conflict(`the leader has no command or task ${timer.name}: deploy it, or cancel this`);
  }
  if (timer.claim?.until === timer.at && timer.at > draft.now) {
    throw conflict('the task is running: wait for the end of this attempt');
  }
  const timers = timersOf(draft);
  const order = (timers.byTime(queue, draft.now).reverse().first()?.order ?? 0) + 1;
  const next = { ...timer, queue, at: draft.now, order };
  if (timer.queue !== 'failed') return timers.set(key, next);
  delete next.error;
  timers.set(key, { ...next, attempts: 0, aborts: 0 });
}

function cancel(draft: Draft, key: string, timer: Timer): void {
  if (timer.cron?.isDeclared) {
    const text = 'the app declares this cron: remove it from the code, and deploy';
    throw conflict(`${text}. rxraft skip skips only its due firings`);
  }
  timersOf(draft).delete(key);
}

/** Moves a cron to its first firing after now. */
function skip(draft: Draft, key: string, timer: Timer): void {
  const { cron } = timer;
  if (cron === undefined) throw conflict('only a cron has firings to skip: cancel this instead');
  if (cron.next > draft.now) {
    throw conflict(`no firing is due: the next one is at ${new Date(cron.next).toISOString()}`);
  }
  const next = nextFiring(cron, draft.now);
  if (next === null) return void timersOf(draft).delete(key);
  // A cron with an error keeps its pause.
  timersOf(draft).set(key, { ...timer, at: Math.max(timer.at, next), cron: { ...cron, next } });
}

function conflict(text: string): AppError {
  return new AppError(adminCodes.conflict, text);
}
