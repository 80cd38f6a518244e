/**
 * Orders a delete whose record has triggers. The dependents go first, so their triggers find all
 * that belongs to the record. If the record's triggers then read a deleted dependent, the delete is
 * undone, and they run twice as a trial: without the dependents, and with them.
 *
 *     both trials do the same             the dependents go first after all
 *     the trial with dependents throws    the delete fails with that error
 *     the trials write different data     the record goes first, so its triggers see the dependents
 */
import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../errors.js';
import type { Key } from '../../store/index.js';
import { contains, valueOf } from '../../store/index.js';
import { NotLoaded } from '../data/app-state.js';
import { databaseOf } from '../data/database.js';
import { keyOfText } from '../data/layout.js';
import { findTrigger } from '../data/triggers.js';
import { schedulingOf } from '../leader/context.js';
import type { Draft } from '../leader/draft.js';
import { idsAfter } from '../leader/timer-ids.js';
import { isLeftToPass, triggersIn } from '../leader/trigger-entries.js';
import { blame } from '../run/blame.js';
import { WriteRefused } from '../wire/errors.js';
import { tableOf } from './models.js';

export interface Deletion {
  readonly draft: Draft;
  readonly model: string;
  readonly id: string;
  /** Earlier deletes of the command have used a part of the batch. */
  readonly sharesBatch: boolean;
  /** Returns whether none is left. */
  readonly removeDependents: () => boolean;
  readonly removeRecord: () => void;
  /** Returns a function that undoes all later writes. */
  readonly savepoint: () => () => void;
}

interface Outcome {
  /** It has read a record or an index entry of the login that the cascade had changed. */
  readonly hasRead: boolean;
  readonly failure?: { readonly error: unknown };
}

interface Trial extends Outcome {
  /** Its changes, or the message of its error. */
  readonly result: unknown;
}

/** Returns whether the record is gone. If not, it needs another batch. */
export function deleteInOrder(deletion: Deletion): boolean {
  const { draft, removeDependents, removeRecord, savepoint } = deletion;
  const { length } = draft.writes;
  const undo = savepoint();
  if (!draft.isInTrigger) {
    const isLast = removeDependents();
    const { hasRead, failure } = isLast
      ? observe(draft, length, removeRecord)
      : tryDelete(deletion, length);
    if (!hasRead && isLast && failure) throw failure.error;
    if (!hasRead) return isLast;
    undo();
  }
  const fits = withoutTriggers(draft, removeDependents);
  const blind = draft.writes.length > length ? tryDelete(deletion, length) : undefined;
  undo();
  const seeing = blind?.hasRead ? tryDelete(deletion, length) : blind;
  // A refusal in a later batch would come after this one has deleted dependents.
  if (!fits && blind?.hasRead && seeing?.failure) throw seeing.failure.error;
  if (isDeepStrictEqual(seeing?.result, blind?.result)) {
    if (!removeDependents()) return false;
    removeRecord();
    return true;
  }
  if (seeing?.failure) throw seeing.failure.error;
  if (draft.isInTrigger || (!fits && deletion.sharesBatch)) return false;
  if (fits && deleteRecordFirst(deletion)) return true;
  throw new WriteRefused(
    'referenced',
    `the writes of a trigger on auth.${deletion.model} depend on the records that refer to this ` +
      `${deletion.model}, and those do not fit one batch: delete some of them first`,
  );
}

/** The triggers of the dependents still `get` the record, but no list or count has it. */
function deleteRecordFirst({
  draft,
  model,
  id,
  removeDependents,
  removeRecord,
}: Deletion): boolean {
  const { findDeleted, writes } = draft;
  const { length } = writes;
  const key = `auth.${model}/${keyOfText(id)}`;
  const record = draft.current(key);
  const hasChangedOther = (): boolean =>
    writes.slice(length).some((write) => write.key !== key && write.key.startsWith('auth.'));
  draft.findDeleted = (wanted) =>
    wanted === key && hasChangedOther() ? record : (findDeleted?.(wanted) ?? null);
  try {
    removeRecord();
    const isLast = removeDependents();
    // The trigger of a dependent may have set the record again.
    removeRecord();
    return isLast;
  } finally {
    draft.findDeleted = findDeleted;
  }
}

/** `kept`: the number of writes before the cascade. */
function observe(draft: Draft, kept: number, work: () => void): Outcome {
  const { keys, ranges, state } = draft;
  const [keyCount, rangeCount] = [keys.length, ranges.length];
  const prefixes = [...state.tables.values()]
    .filter(({ name }) => name.startsWith('auth.'))
    .flatMap(({ prefix, indexes }) => [prefix, ...indexes.map((index) => index.prefix)]);
  const changed = draft.writes.slice(kept).map(({ key }) => key);
  const hasRead = (): boolean => {
    const [newKeys, newRanges] = [new Set(keys.slice(keyCount)), ranges.slice(rangeCount)];
    const isRead = (key: Key): boolean =>
      newKeys.has(key) || newRanges.some((range) => contains(range, key));
    return changed.some((key) => isRead(key) && prefixes.some((each) => key.startsWith(each)));
  };
  try {
    work();
    return { hasRead: hasRead() };
  } catch (error) {
    if (error instanceof NotLoaded) throw error;
    return { hasRead: hasRead(), failure: { error } };
  }
}

/** Deletes only the record, runs its triggers, and undoes both. */
function tryDelete(deletion: Deletion, kept: number): Trial {
  const { draft, removeRecord, savepoint } = deletion;
  const { newId } = draft;
  const { length } = draft.writes;
  const undo = savepoint();
  draft.newId = idsAfter('trial');
  try {
    const outcome = observe(draft, kept, () =>
      draft.isInTrigger ? withoutTriggers(draft, () => fireNow(deletion)) : removeRecord(),
    );
    if (outcome.failure) return { ...outcome, result: errorMessage(outcome.failure.error) };
    const changes = draft.changesAfter(length);
    const values = changes.map(({ key, after }) => [key, after && valueOf(after)] as const);
    return { ...outcome, result: new Map(values) };
  } finally {
    undo();
    draft.newId = newId;
  }
}

/** Within a trigger, a delete only queues its triggers. So a trial calls them itself. */
function fireNow({ draft, model, id, removeRecord }: Deletion): void {
  const { state, user, now } = draft;
  const db = databaseOf(draft);
  const context = { db, user, now, ...schedulingOf(state.triggers.app, draft, null) };
  const before = tableOf(db, model).get(id);
  removeRecord();
  for (const trigger of state.triggers.declared) {
    const stored = trigger.table === `auth.${model}` && findTrigger(triggersIn(draft), trigger);
    if (!stored || isLeftToPass(draft, stored, keyOfText(id))) continue;
    try {
      trigger.run(context, { key: id, before: structuredClone(before), after: undefined });
    } catch (error) {
      throw blame(trigger.name, error);
    }
  }
}

function withoutTriggers<T>(draft: Draft, work: () => T): T {
  draft.skipsTriggers = true;
  try {
    return work();
  } finally {
    draft.skipsTriggers = false;
  }
}
