/** Applies the schema of a table to a record of an operator. This runs code of the app. */
import { errorMessage } from '../../errors.js';
import type { TableLayout } from '../data/layout.js';
import { countPaths, withDefaults } from '../data/rows.js';
import { InvalidRecord, UnknownFields } from '../data/unknown-fields.js';
import { AppError, codes } from '../wire/errors.js';
import type { Schema } from '../model/schema.js';
import { adminCodes } from './errors.js';

/**
 * The record to store. It has a field that the schema does not know only if both `given` and
 * `known` have it, with the same value. Throws an AppError instead of dropping a field.
 */
export function checkedRecord(table: TableLayout, given: unknown, known: unknown): unknown {
  // Count first: a schema may change its input in place.
  const before = countPaths(given);
  const row = withDefaults(table, given);
  const record =
    table.schema === null
      ? row
      : checked(table.schema, known, (fields) => fields.restore(row, fields.parse(row)));
  const after = countPaths(record);
  const [dropped] = [...before].find(([path, count]) => count > (after.get(path) ?? 0)) ?? [];
  if (dropped === undefined) return record;
  const text = `the schema would drop the field ${dropped}: correct it, or leave it out`;
  throw new AppError(adminCodes.unknownField, text);
}

/** Says how a stored record breaks the schema, or null. It may change the record. */
export function faultOf(table: TableLayout, record: unknown): string | null {
  try {
    if (table.schema !== null) checked(table.schema, record, (fields) => fields.parse(record));
    return null;
  } catch (error) {
    return errorMessage(error).slice(0, 1000);
  }
}

function checked(
  schema: Schema,
  known: unknown,
  check: (fields: UnknownFields) => unknown,
): unknown {
  const stored = [known];
  const toError = (issue: string): Error => new InvalidRecord(issue);
  try {
    return check(new UnknownFields(schema, () => stored.pop(), toError));
  } catch (error) {
    throw new AppError(codes.invalid, `the record breaks the schema: ${errorMessage(error)}`);
  }
}
