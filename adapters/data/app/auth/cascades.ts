/**
 * Writes the records of a login on the leader. A record is deleted after all that refer to it, so
 * their triggers still find it. If they do not fit one batch, it waits for a timer:
 *
 *     the command    deletes 200 members, tries the delete of the organization, and sets the timer
 *     the timer      does the same with the next 200
 *     the timer      deletes the last 100 members, and the organization
 *
 * The writes of the record's trigger are kept only in the last batch. The trigger of a user still
 * sees the dependents of its batch: see leader/triggers/dependents.ts. Better Auth's routes delete
 * sessions and accounts in an earlier step, so the trigger does not see those.
 */
import type { Key } from '../../store/internal.js';
import { decodeRecord } from '../data/app-state.js';
import { Table } from '../data/database.js';
import type { DeleteHook } from '../data/layout.js';
import { beforeDelete, keyOfText } from '../data/layout.js';
import type { Reader } from '../data/reader.js';
import { setTimer, timersOf } from '../leader/commands/context.js';
import type { Dependent } from '../leader/triggers/dependents.js';
import type { Draft } from '../leader/draft.js';
import type { TableDefinitions } from '../model/table.js';
import type { Models, Row } from './models.js';
import { tableOf } from './models.js';
import type { Operation, RecordId, Writer } from './operations.js';
import { deleteOf, pendingWriter, removeDependents, subjectOf } from './operations.js';
import { complete, find } from './search.js';

const cascadeCall = 'auth.cascade';

/** The `db`s whose current writes follow the references already, so the hook skips them. */
const cascading = new WeakSet();
/** The `batched` of each `db`: all deletes of a command share one batch. */
const batches = new WeakMap<object, number>();

/** Writes to the `db` of a command or trigger, and so fires triggers. */
export class TableWrites implements Writer {
  batched = 0;
  /** It has set a timer. */
  hasMore = false;
  readonly waiting: RecordId[] = [];
  /** The models in which it has set a record. */
  readonly changed: Set<string> = new Set();
  private readonly draft: Draft;
  /** By the id of the user with whom they are deleted. */
  private readonly dependents = new Map<string, Map<Key, Dependent>>();

  constructor(
    readonly db: object,
    readonly models: Models,
  ) {
    const reader = Table.readerOf(tableOf(db, 'user'));
    if (!isDraft(reader)) throw new TypeError("a query can't write: use a command");
    this.draft = reader;
  }

  write(model: string, id: string, row: Row | null): void {
    if (row === null) return this.delete(model, id);
    tableOf(this.db, model).set(id, row);
    this.changed.add(model);
  }

  defer(input: Operation): void {
    const call = { name: cascadeCall, input, user: null, queue: 'command' } as const;
    setTimer(this.draft, { key: timerKey(input) }, call, this.draft.newId);
    this.hasMore = true;
  }

  /** Tries the delete first, so that a trigger that refuses it undoes this batch, too. */
  deleteLater(model: string, id: string): void {
    const { length } = this.draft.writes;
    this.delete(model, id);
    this.draft.undo(length);
    this.defer(deleteOf([model, id]));
    this.waiting.push([model, id]);
  }

  deleteDependent([model, id]: RecordId, field: string, above: readonly RecordId[]): void {
    const { draft, dependents } = this;
    const [table, path] = [`auth.${model}`, `auth.${model}/${keyOfText(id)}`];
    const isWatched = draft.state.triggers.watches('auth.user');
    for (const [parent, user] of isWatched ? above : []) {
      const record = parent === 'user' ? decodeRecord(draft.current(path)) : undefined;
      if (record === undefined) continue;
      const own = dependents.get(user) ?? new Map<Key, Dependent>();
      dependents.set(user, own.set(path, { table, key: id, record, field }));
    }
    this.delete(model, id);
  }

  /** Call it just before the delete, so that the triggers of a user see its dependents. */
  announceDelete(model: string, id: string): void {
    if (model !== 'user') return;
    const dependents = this.dependents.get(id);
    this.dependents.delete(id);
    this.draft.deletion = dependents ? { key: `auth.user/${keyOfText(id)}`, dependents } : null;
  }

  /** A timer that outlived its work would delete records that are created later. */
  cancel(operation: Operation): void {
    timersOf(this.draft).delete(`${cascadeCall}/${timerKey(operation)}`);
  }

  private delete(model: string, id: string): void {
    this.announceDelete(model, id);
    cascading.add(this.db);
    try {
      tableOf(this.db, model).delete(id);
    } finally {
      cascading.delete(this.db);
    }
    if (this.models[model]?.children.length) this.cancel(deleteOf([model, id]));
  }
}

/**
 * Whether the delete of this record has begun. That holds also if its timer has failed, so a user
 * stays logged out until that timer is cancelled or expires.
 */
export function isWaiting(db: object, record: RecordId): boolean {
  const timers = timersOf(Table.readerOf(tableOf(db, record[0])));
  return timers.get(`${cascadeCall}/${timerKey(deleteOf(record))}`) !== undefined;
}

/** Applies `onDelete` also when an operator, a command or a trigger of the app deletes a record. */
export function withCascades(tables: TableDefinitions, models: Models): TableDefinitions {
  const hooked = Object.entries(models)
    .filter(([, { children }]) => children.length > 0)
    .map(([model]) => [
      `auth.${model}`,
      { ...tables[`auth.${model}`], [beforeDelete]: cascadeOf(models, model) },
    ]);
  return { ...tables, ...(Object.fromEntries(hooked) as TableDefinitions) };
}

function cascadeOf(models: Models, model: string): DeleteHook {
  return (draft, db, id) => {
    if (cascading.has(db) || !isDraft(draft)) return true;
    const operation = deleteOf([model, id]);
    const writer = new TableWrites(db, models);
    const [row] = complete(find(writer, operation));
    if (row === undefined) return true;
    writer.batched = batches.get(db) ?? 0;
    // The writes of a trigger queue their triggers, so they can't be tried and undone. A plan finds
    // a refusal before the first write, and leaves a large cascade wholly to the timer.
    const plan = { ...pendingWriter(models), db, batched: writer.batched };
    if (draft.isInTrigger && !complete(removeDependents(plan, model, row))) {
      writer.defer(operation);
      return false;
    }
    const isLast = complete(removeDependents(writer, model, row));
    if (isLast) {
      writer.cancel(operation);
      writer.announceDelete(model, id);
    } else writer.deleteLater(model, id);
    batches.set(db, writer.batched);
    return isLast;
  };
}

/** Not `instanceof`: the node may be of another copy of the package than the login. */
function isDraft(reader: Reader): reader is Draft {
  return reader.canWrite;
}

function timerKey(operation: Operation): string {
  return `${operation.type} ${subjectOf(operation)}`;
}
