/** The `where` of Better Auth: what it matches, and which index serves it. */
import { isDate } from '../../../codec/internal.js';
import * as v from 'valibot';
import { keyOfValue, missingValue } from '../data/layout.js';
import { isEqual } from '../wire/patch.js';
import type { Bounds, Selection } from '../model/table.js';
import type { Index, Row } from './models.js';
import { byIndex, tableOf } from './models.js';

const comparisons = ['eq', 'ne', 'lt', 'lte', 'gt', 'gte'] as const;
const operators = [...comparisons, 'in', 'not_in', 'contains', 'starts_with', 'ends_with'] as const;

export interface Condition {
  readonly field: string;
  readonly value?: unknown;
  readonly operator: (typeof operators)[number];
  readonly connector?: string | undefined;
  readonly mode?: string | undefined;
}

export const conditionSchema: v.GenericSchema<Condition> = v.object({
  field: v.string(),
  value: v.optional(v.unknown()),
  operator: v.picklist(operators),
  connector: v.optional(v.string()),
  mode: v.optional(v.string()),
});

/** A range of a table or of an index. */
export interface Scan {
  readonly select: (db: object) => Selection<Row, unknown>;
  /** The fields that order it before the id. */
  readonly order: readonly string[];
}

export function equal(field: string, value: unknown): Condition {
  return { field, value, operator: 'eq' };
}

/** As in the adapters for SQL, a record must meet each AND and at least one OR. */
export function matches(row: Row, where: readonly Condition[]): boolean {
  const [all, any] = groupsOf(where);
  const isMet = (condition: Condition): boolean => meets(row, condition);
  return all.every(isMet) && (any.length === 0 || any.some(isMet));
}

function groupsOf(where: readonly Condition[]): [all: Condition[], any: Condition[]] {
  const isOr = ({ connector }: Condition): boolean => connector === 'OR';
  return [where.filter((each) => !isOr(each)), where.filter(isOr)];
}

function meets(row: Row, { field, value, operator, mode }: Condition): boolean {
  const normal = (each: unknown): unknown => {
    if (isDate(each)) return each.getTime();
    return mode === 'insensitive' && typeof each === 'string' ? each.toLowerCase() : each;
  };
  const [own, given] = [normal(row[field] ?? null), normal(value)];
  const isListed = (): boolean =>
    Array.isArray(value) && value.some((each) => normal(each) === own);
  const areTexts = typeof own === 'string' && typeof given === 'string';
  switch (operator) {
    case 'eq':
      return isEqual(own, given);
    case 'ne':
      return !isEqual(own, given);
    case 'in':
      return isListed();
    case 'not_in':
      return !isListed();
    case 'contains':
      return areTexts ? own.includes(given) : Array.isArray(own) && own.map(normal).includes(given);
    case 'starts_with':
      return areTexts && own.startsWith(given);
    case 'ends_with':
      return areTexts && own.endsWith(given);
    default: {
      if (typeof own !== typeof given || !isIndexable(given)) return false;
      const [a, b] = [keyOfValue(own), keyOfValue(given)];
      return { lt: a < b, lte: a <= b, gt: a > b, gte: a >= b }[operator];
    }
  }
}

/** The scans with the fewest records that contain all matches. Null: no index serves the filter. */
export function scansOf(
  db: object,
  model: string,
  indexes: readonly Index[],
  where: readonly Condition[],
): Scan[] | null {
  const [all, any] = groupsOf(where);
  const exact = all.filter(({ mode }) => mode !== 'insensitive');
  const ids = valuesOf(exact, 'id')?.filter((id) => typeof id === 'string');
  if (ids !== undefined) {
    return ids.map((id) => ({
      select: (from) => tableOf(from, model).range({ gte: id, lte: id, all: true }),
      order: [],
    }));
  }
  const branches = any.map((each) => scansOf(db, model, indexes, [{ ...each, connector: 'AND' }]));
  const plans = indexes.map((index) => scansOfIndex(model, index, exact));
  if (any.length > 0 && branches.every((each) => each !== null)) plans.push(branches.flat());
  const sizeOf = (scans: Scan[]): number =>
    scans.reduce((sum, { select }) => sum + select(db).count(), 0);
  return plans.filter((plan) => plan !== null).sort((a, b) => sizeOf(a) - sizeOf(b))[0] ?? null;
}

function scansOfIndex(model: string, { fields }: Index, all: readonly Condition[]): Scan[] | null {
  let prefixes: unknown[][] = [[]];
  let order = fields;
  for (const field of fields) {
    const values = valuesOf(all, field);
    if (values === undefined || (values.length > 1 && prefixes.length > 1)) break;
    prefixes = prefixes.flatMap((prefix) => values.map((value) => [...prefix, value]));
    order = order.slice(1);
  }
  const bounds = boundsOf(all.filter(({ field }) => field === order[0]));
  if (order === fields && Object.keys(bounds).length === 0) return null;
  return prefixes.map((prefix) => ({
    select: (db) => byIndex(tableOf(db, model), fields, ...prefix).range({ ...bounds, all: true }),
    order,
  }));
}

/** Undefined: the conditions do not list the values that the field may have. */
function valuesOf(all: readonly Condition[], field: string): unknown[] | undefined {
  return all
    .filter((each) => each.field === field && ['eq', 'in'].includes(each.operator))
    .map(({ operator, value }) => (operator === 'in' ? [value].flat() : [value]))
    .find((values) => values.every((value) => value === null || isIndexable(value)));
}

function boundsOf(conditions: readonly Condition[]): Bounds<unknown> {
  const bounds: Record<string, unknown> = {};
  for (const { operator, value } of conditions) {
    if (/^[lg]te?$/.test(operator) && isIndexable(value)) bounds[operator] = value;
    if (operator === 'starts_with' && typeof value === 'string') bounds['prefix'] = value;
  }
  return bounds;
}

function isIndexable(value: unknown): boolean {
  return keyOfValue(value) !== missingValue;
}
