/** The operations of the adapter. The same code runs in an open transaction and in a command. */
import { createHash } from 'node:crypto';
import * as v from 'valibot';
import { Refused, WriteRefused } from '../wire/errors.js';
import { invalidInput, parse } from '../model/schema.js';
import { conditionSchema, equal } from './filter.js';
import type { Fields, Models, Row } from './models.js';
import { withDefaults } from './models.js';
import type { Search, Sliced, View } from './search.js';
import { count, find } from './search.js';

export interface Operation extends Search {
  readonly type: 'find' | 'count' | 'create' | 'update' | 'delete';
  readonly set?: Fields | undefined;
  readonly increment?: Readonly<Record<string, number>> | undefined;
  /** Set within Better Auth's requests. A script may fill the tables in any order. */
  readonly checksReferences?: boolean | undefined;
}

/** A number for `count`, and for a write without a `limit`. Otherwise the records. */
export type Result = Row[] | number;

export const operationSchema: v.GenericSchema<Operation> = v.object({
  type: v.picklist(['find', 'count', 'create', 'update', 'delete']),
  model: v.string(),
  where: v.array(conditionSchema),
  sortBy: v.optional(v.object({ field: v.string(), direction: v.string() })),
  offset: v.optional(v.pipe(v.number(), v.minValue(0))),
  limit: v.optional(v.pipe(v.number(), v.minValue(0))),
  set: v.optional(v.record(v.string(), v.unknown())),
  increment: v.optional(v.record(v.string(), v.pipe(v.number(), v.finite()))),
  checksReferences: v.optional(v.boolean()),
});

export type RecordId = readonly [model: string, id: string];

export interface Written {
  readonly encoded: string;
  /** The deleted records that wait for further batches of their dependents. */
  readonly waiting: readonly RecordId[];
}

export interface Writer extends View {
  /** How many records the batch of this command has. */
  batched: number;
  write(model: string, id: string, row: Row | null): void;
  /** Continues the operation in a later command. */
  defer(operation: Operation): void;
  /** Deletes the record in a later command, because some of its dependents are left. */
  deleteLater(model: string, id: string): void;
  /** Deletes a record whose field refers to the last of `above`, which are being deleted. */
  deleteDependent(record: RecordId, field: string, above: readonly RecordId[]): void;
}

/** The records that `updateMany`, `deleteMany` and `onDelete` commit at a time. */
export const batchRecords = 200;

/** Keeps its writes in memory, and fires no trigger. A deleted record is gone at once. */
export function pendingWriter(models: Models): Required<Writer> {
  const pending = new Map<string, Map<string, Row | null>>();
  const write: Writer['write'] = (model, id, row) =>
    pending.set(model, (pending.get(model) ?? new Map<string, Row | null>()).set(id, row));
  return {
    db: {},
    models,
    pending,
    batched: 0,
    write,
    defer: () => undefined,
    deleteLater: (model, id) => write(model, id, null),
    deleteDependent: ([model, id]) => write(model, id, null),
  };
}

export function deleteOf([model, id]: RecordId): Operation {
  return { type: 'delete', model, where: [equal('id', id)] };
}

export function isWrite({ type }: Operation): boolean {
  return type !== 'find' && type !== 'count';
}

export function* apply(writer: Writer, operation: Operation): Sliced<Result> {
  const { type, model, set, increment = {}, limit } = operation;
  if (type === 'find') return yield* find(writer, operation);
  if (type === 'count') return yield* count(writer, operation);
  if (type === 'create') {
    yield* put(writer, operation, null, set as Row);
    return 1;
  }
  const rows: Row[] = [];
  for (const found of yield* find(writer, operation)) {
    // A trigger of an earlier record may have changed or deleted this one.
    const isCurrent = rows.length === 0 || writer.pending !== undefined;
    const [old] = isCurrent
      ? [found]
      : yield* find(writer, { model, where: [equal('id', found.id)] });
    if (old === undefined) continue;
    const row: Record<string, unknown> & Row = { ...old, ...set };
    for (const [field, step] of Object.entries(increment)) {
      row[field] = Number(withDefaults(writer.models[model], old)[field] ?? 0) + step;
    }
    if (type === 'update') yield* put(writer, operation, old, row);
    else if (yield* removeDependents(writer, model, old)) writer.write(model, old.id, null);
    else writer.deleteLater(model, old.id);
    rows.push(row);
  }
  return limit === undefined ? rows.length : rows;
}

/** An operation of a transaction, with the digest of its result. */
export interface Step {
  readonly operation: Operation;
  readonly digest: string;
  /** The commit only begins this delete, and does not check its result. */
  readonly isBatched?: boolean | undefined;
  /** The commit is refused while other transactions take turns at the subject of this step. */
  readonly yields?: boolean | undefined;
}

export const stepSchema: v.GenericSchema<Step> = v.object({
  operation: operationSchema,
  digest: v.string(),
  isBatched: v.optional(v.boolean()),
  yields: v.optional(v.boolean()),
});

/**
 * Throws a Refused with the code `conflict` if a result has changed. Returns the steps that write.
 * Each of them, unless it is batched, names one record, so no trigger can change what it selects.
 */
export function* replay(writer: Writer, steps: readonly Step[]): Sliced<Step[]> {
  const writes: Step[] = [];
  for (const step of steps) {
    const { operation } = step;
    if (step.isBatched || operation.type === 'create') writes.push(step);
    if (step.isBatched) {
      yield* applyInBatches(writer, operation);
      continue;
    }
    const selects = operation.type === 'update' || operation.type === 'delete';
    const isCounted = selects && operation.limit === undefined;
    const result = yield* apply(writer, isCounted ? { ...operation, limit: Infinity } : operation);
    const rows = selects ? (result as Row[]) : [];
    if (digestOf(isCounted ? rows.length : result) !== step.digest) throw conflictAt(operation);
    for (const { id } of rows) {
      writes.push({ ...step, operation: { ...operation, where: [equal('id', id)], offset: 0 } });
    }
  }
  return writes;
}

/** Its `data` is the subject of the operation. */
export function conflictAt(operation: Operation): Refused {
  const text = `other requests keep changing auth.${operation.model}: try again`;
  return new Refused('conflict', text, subjectOf(operation));
}

/** Names what an operation selects, such as one team's members. It ignores bounds, which vary. */
export function subjectOf({ model, where, set, type }: Operation): string {
  const selecting = where.filter(({ operator }) => !/^[lg]te?$/.test(operator));
  const values = selecting.map(({ field, value }) => [field, value]);
  return hashOf([model, type === 'create' ? [['id', set?.['id']]] : values]);
}

/** Writes as many matches as the batch has room for, and defers the others. */
export function* applyInBatches(writer: Writer, operation: Operation): Sliced<void> {
  const applyTo = function* ({ id }: Row): Sliced<boolean> {
    yield* apply(writer, { ...operation, where: [equal('id', id)] });
    return true;
  };
  if (!(yield* fillBatch(writer, operation, applyTo))) writer.defer(operation);
}

/**
 * Returns whether it has written all matches. A written record must no longer match. It counts only
 * after its dependents, so that each batch writes something.
 */
function* fillBatch(
  writer: Writer,
  search: Search,
  write: (row: Row) => Sliced<boolean>,
): Sliced<boolean> {
  let row: Row | undefined;
  for (;;) {
    [row] = yield* find(writer, { ...search, limit: 1, after: row });
    if (row === undefined) return true;
    if (writer.batched >= batchRecords || !(yield* write(row))) return false;
    writer.batched += 1 + (JSON.stringify(row).length >> 10);
  }
}

/** Checks the record itself, because an open transaction does not write to the table. */
function* put(writer: Writer, operation: Operation, old: Row | null, row: Row): Sliced<void> {
  const { model, checksReferences } = operation;
  if (old !== null && old.id !== row.id) {
    throw new WriteRefused(
      'unsupported',
      `the id of a ${model} can't change: create another record`,
    );
  }
  const { schema, indexes = [], parents = [] } = writer.models[model] ?? {};
  if (schema) parse(schema, row, (text) => invalidInput(`auth.${model}: ${text}`));
  const before = old && withDefaults(writer.models[model], old);
  const after = withDefaults(writer.models[model], row);
  const hasNew = (fields: readonly string[]): boolean =>
    fields.some((field) => after[field] !== before?.[field]) &&
    fields.every((field) => (after[field] ?? null) !== null);
  const unique = indexes.filter(({ isUnique }) => isUnique);
  for (const fields of [['id'], ...unique.map((index) => index.fields)].filter(hasNew)) {
    const where = fields.map((field) => equal(field, after[field]));
    const [other] = yield* find(writer, { model, where, limit: 1 });
    if (other === undefined || other.id === old?.id) continue;
    throw new WriteRefused('duplicate', `another ${model} has this ${fields.join(' and ')}`);
  }
  // The record may refer to itself. A refusal undoes the write.
  writer.write(model, row.id, row);
  for (const { field, parent, parentField } of parents) {
    if (!checksReferences || !hasNew([field])) continue;
    const where = [equal(parentField, parentField === 'id' ? String(after[field]) : after[field])];
    if ((yield* find(writer, { model: parent, where, limit: 1 })).length > 0) continue;
    const text = `the ${field} of this ${model} refers to no ${parent}`;
    throw new WriteRefused('missing', `${text}: it was deleted, or must be created first`);
  }
}

/**
 * Applies `onDelete` to the records that refer to this one, as far as the batch has room. Returns
 * whether none is left. `above`: the records that are being deleted, to which a reference may lead
 * back.
 */
export function* removeDependents(
  writer: Writer,
  parent: string,
  row: Row,
  above: readonly RecordId[] = [],
): Sliced<boolean> {
  const path: RecordId[] = [...above, [parent, row.id]];
  const cascades: (Operation & { readonly field: string })[] = [];
  for (const { model, field, parentField, onDelete } of writer.models[parent]?.children ?? []) {
    if ((row[parentField] ?? null) === null) continue;
    const value = path.filter(([each]) => each === model).map(([, id]) => id);
    const others = { field: 'id', operator: 'not_in', value } as const;
    const search = { model, where: [equal(field, row[parentField]), others] };
    if (onDelete === 'cascade') cascades.push({ ...search, field, type: 'delete' });
    else if (onDelete === 'set null') {
      cascades.push({ ...search, field, type: 'update', set: { [field]: null } });
    } else if ((yield* find(writer, { ...search, limit: 1 })).length > 0) {
      throw new WriteRefused(
        'referenced',
        `a ${model} refers to this ${parent}: delete that first`,
      );
    }
  }
  // Sessions may fill many batches, and give no right while their user waits. Memberships do.
  cascades.sort((a, b) => +(a.model === 'session') - +(b.model === 'session'));
  for (const cascade of cascades) {
    const write = function* (child: Row): Sliced<boolean> {
      const { type, model, field, set } = cascade;
      if (type === 'update') yield* put(writer, cascade, child, { ...child, ...set });
      else if (!(yield* removeDependents(writer, model, child, path))) return false;
      else if (writer.batched >= batchRecords) return false;
      else writer.deleteDependent([model, child.id], field, path);
      return true;
    };
    if (!(yield* fillBatch(writer, cascade, write))) return false;
  }
  return true;
}

/** Ignores the order of fields, which a schema may change. */
export function digestOf(result: Result): string {
  const sorted = (row: Row): unknown => Object.entries(row).sort(([a], [b]) => (a < b ? -1 : 1));
  return hashOf(typeof result === 'number' ? result : result.map(sorted));
}

function hashOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('base64');
}
