/** The operations of the adapter. The same code runs in an open transaction and in a command. */
import { createHash } from 'node:crypto';
import * as v from 'valibot';
import { Refused } from '../errors.js';
import { invalidInput, parse } from '../schema.js';
import { conditionSchema, equal } from './filter.js';
import type { Fields, Row } from './models.js';
import type { Search, Sliced, View } from './search.js';
import { count, find } from './search.js';

export interface Operation extends Search {
  readonly type: 'find' | 'count' | 'create' | 'update' | 'delete';
  readonly set?: Fields | undefined;
  readonly increment?: Readonly<Record<string, number>> | undefined;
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
});

export interface Writer extends View {
  /** How many records `applyInBatches` has written. */
  batched: number;
  write(model: string, id: string, row: Row | null): void;
  /** Continues the operation in a later command. */
  defer(operation: Operation): void;
}

export const batchRecords = 200;

export function isWrite({ type }: Operation): boolean {
  return type !== 'find' && type !== 'count';
}

export function* apply(writer: Writer, operation: Operation): Sliced<Result> {
  const { type, model, set, increment = {}, limit } = operation;
  if (type === 'find') return yield* find(writer, operation);
  if (type === 'count') return yield* count(writer, operation);
  if (type === 'create') {
    yield* put(writer, model, null, set as Row);
    return 1;
  }
  const rows: Row[] = [];
  for (const old of yield* find(writer, operation)) {
    const row: Record<string, unknown> & Row = { ...old, ...set };
    for (const [field, step] of Object.entries(increment)) {
      row[field] = Number(old[field] ?? 0) + step;
    }
    yield* type === 'delete' ? remove(writer, model, old) : put(writer, model, old, row);
    rows.push(row);
  }
  return limit === undefined ? rows.length : rows;
}

/** An operation of a transaction, with the digest of its result. */
export interface Step {
  readonly operation: Operation;
  readonly digest: string;
}

/** Throws a Refused with the code `conflict` if a result has changed. */
export function* replay(writer: Writer, steps: readonly Step[]): Sliced<void> {
  for (const { operation, digest } of steps) {
    if (digestOf(yield* apply(writer, operation)) === digest) continue;
    const text = `other requests keep changing auth.${operation.model}: try again`;
    throw new Refused('conflict', text);
  }
}

/** Writes as many matches as the command has room for. A written record must no longer match. */
export function* applyInBatches(writer: Writer, operation: Operation): Sliced<void> {
  for (;;) {
    const [row] = yield* find(writer, { ...operation, limit: 1 });
    if (row === undefined) return;
    if (writer.batched >= batchRecords) return writer.defer(operation);
    writer.batched += 1 + (JSON.stringify(row).length >> 10);
    yield* apply(writer, { ...operation, where: [equal('id', row.id)] });
  }
}

/** Checks the record itself, because an open transaction does not write to the table. */
function* put(writer: Writer, model: string, old: Row | null, row: Row): Sliced<void> {
  if (old !== null && old.id !== row.id) {
    throw new Refused('unsupported', `the id of a ${model} can't change: create another record`);
  }
  const { schema, indexes = [] } = writer.models[model] ?? {};
  if (schema) parse(schema, row, (text) => invalidInput(`auth.${model}: ${text}`));
  const unique = indexes.filter(({ isUnique }) => isUnique);
  for (const fields of [['id'], ...unique.map((index) => index.fields)]) {
    const isKept = fields.every((field) => row[field] === old?.[field]);
    if (isKept || fields.some((field) => (row[field] ?? null) === null)) continue;
    const where = fields.map((field) => equal(field, row[field]));
    const [other] = yield* find(writer, { model, where, limit: 1 });
    if (other === undefined || other.id === old?.id) continue;
    throw new Refused('duplicate', `another ${model} has this ${fields.join(' and ')}`);
  }
  writer.write(model, row.id, row);
}

/** Plugins rely on `onDelete` to remove their records together with a user. */
function* remove(writer: Writer, parent: string, row: Row): Sliced<void> {
  const cascades: Operation[] = [];
  for (const [model, { fields }] of Object.entries(writer.models)) {
    for (const [field, { references }] of Object.entries(fields)) {
      if (references?.model !== parent || (row[references.field] ?? null) === null) continue;
      const { onDelete = 'cascade' } = references;
      const search = { model, where: [equal(field, row[references.field])] };
      if (onDelete === 'cascade') cascades.push({ ...search, type: 'delete' });
      else if (onDelete === 'set null') {
        cascades.push({ ...search, type: 'update', set: { [field]: null } });
      } else if ((yield* find(writer, { ...search, limit: 1 })).length > 0) {
        throw new Refused('referenced', `a ${model} refers to this ${parent}: delete that first`);
      }
    }
  }
  writer.write(parent, row.id, null);
  for (const cascade of cascades) yield* applyInBatches(writer, cascade);
}

/** Ignores the order of fields, which a schema may change. */
export function digestOf(result: Result): string {
  const sorted = (row: Row): unknown => Object.entries(row).sort(([a], [b]) => (a < b ? -1 : 1));
  const json = JSON.stringify(typeof result === 'number' ? result : result.map(sorted));
  return createHash('sha256').update(json).digest('base64');
}
