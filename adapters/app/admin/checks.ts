/** Applies the schema of a table to a record of an operator. This runs code of the app. */
import { errorMessage } from '../../errors.js';
import type { TableLayout } from '../data/layout.js';
import { hasFields, withDefaults } from '../data/rows.js';
import { InvalidRecord, UnknownFields } from '../data/unknown-fields.js';
import { AppError, codes } from '../errors.js';
import { adminCodes } from './errors.js';

/**
 * The record to store. It has a field that the schema does not know only if both `given` and
 * `known` have it, with the same value. Throws an AppError instead of dropping a field.
 */
export function checkedRecord(table: TableLayout, given: unknown, known: unknown): unknown {
  const counts = new Map<string, number>();
  // Count first: a schema may change its input in place.
  countFields(given, '', 1, counts);
  const record = parsed(table, withDefaults(table, given), known);
  countFields(record, '', -1, counts);
  const [dropped] = [...counts].find(([, count]) => count > 0) ?? [];
  if (dropped === undefined) return record;
  const text = `the schema would drop the field ${dropped}: correct it, or leave it out`;
  throw new AppError(adminCodes.unknownField, text);
}

/** Says how a stored record breaks the schema, or null. It may change the record. */
export function faultOf(table: TableLayout, record: unknown): string | null {
  try {
    parsed(table, record, record);
    return null;
  } catch (error) {
    return errorMessage(error).slice(0, 1000);
  }
}

function parsed({ schema }: TableLayout, given: unknown, known: unknown): unknown {
  if (schema === null) return given;
  const read = [known];
  try {
    const fields = new UnknownFields(schema, () => read.pop());
    return fields.parse(given, undefined, (issue) => new InvalidRecord(issue));
  } catch (error) {
    throw new AppError(codes.invalid, `the record breaks the schema: ${errorMessage(error)}`);
  }
}

/** The items of a list share their path, because a schema may sort them. */
function countFields(
  value: unknown,
  path: string,
  step: number,
  counts: Map<string, number>,
): void {
  if (Array.isArray(value)) for (const item of value) countFields(item, `${path}[]`, step, counts);
  if (!hasFields(value)) return;
  for (const [field, part] of Object.entries(value)) {
    const below = path === '' ? field : `${path}.${field}`;
    if (part !== undefined) counts.set(below, (counts.get(below) ?? 0) + step);
    countFields(part, below, step, counts);
  }
}
