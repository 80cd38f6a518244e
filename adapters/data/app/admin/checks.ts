/** Applies the schema of a table to a record of an operator. This runs code of the app. */
import { errorMessage } from '../../../errors.js';
import type { Key } from '../../store/internal.js';
import { keyOf, revisionOf } from '../../store/internal.js';
import type { AppState } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import { collisionsOf, entriesOf, requireShortLists } from '../data/entries.js';
import type { TableLayout } from '../data/layout.js';
import { keyOfText, textOfKey } from '../data/layout.js';
import { copyOf, countPaths, isSameRow, withDefaults } from '../data/rows.js';
import { InvalidRecord, UnknownFields } from '../data/unknown-fields.js';
import { AppError, codes } from '../wire/errors.js';
import type { Schema } from '../model/schema.js';
import { firstIssues, synchronous } from '../model/schema.js';
import { adminCodes, keepUnknownHint } from './errors.js';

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
  if (record === undefined) throw new AppError(codes.invalid, "a record can't be undefined");
  const after = countPaths(record);
  const [dropped] = [...before].find(([path, count]) => count > (after.get(path) ?? 0)) ?? [];
  if (dropped === undefined) return record;
  const text = `the schema would drop the field ${dropped}: correct it, or leave it out`;
  throw new AppError(adminCodes.unknownField, text);
}

/** Whether `given` equals the stored record, as it is or after the schema, which may change it. */
export function isStoredAs(table: TableLayout, given: unknown, stored: unknown): boolean {
  const row = withDefaults(table, stored);
  if (isSameRow(withDefaults(table, given), row)) return true;
  try {
    return isSameRow(withDefaults(table, checkedRecord(table, given, copyOf(row))), row);
  } catch {
    return false;
  }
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

/**
 * A schema can fill in a field that its JSON Schema requires, so this gives it an empty record. A
 * schema that asks that record for `NAME` may make `name` of it, so that field is not needed.
 */
export function neededFieldsOf(table: TableLayout): string[] {
  const asked = new Set<string>();
  const empty = new Proxy(withDefaults(table, {}) as object, {
    get: (record, key): unknown => (asked.add(String(key)), Reflect.get(record, key)),
  });
  const hasSource = (field: string): boolean =>
    [...asked].some((key) => key !== field && key.toUpperCase() === field.toUpperCase());
  try {
    const result = table.schema?.['~standard'].validate(empty);
    const issues = firstIssues(synchronous(result, 'a schema')?.issues ?? []);
    const fields = issues.flatMap(({ path }) => (path.length === 1 ? String(path[0]) : []));
    return fields.filter((field) => !hasSource(field));
  } catch {
    // An exception names no field.
    return [];
  }
}

export interface FoundRecord {
  readonly state: AppState;
  readonly table: TableLayout;
  readonly key: string;
  readonly record: unknown;
}

/** Says why an import into an empty table would refuse it, or null. It may change the record. */
export function importFaultOf({ state, table, key, record: given }: FoundRecord): string | null {
  try {
    const record = checkedRecord(table, given, undefined);
    const id = keyOfText(key);
    requireShortLists(table, id, undefined, record);
    return duplicateOf(state, table, id, record);
  } catch (error) {
    const isUnknown = error instanceof AppError && error.code === adminCodes.unknownField;
    return errorMessage(error).slice(0, 1000) + (isUnknown ? keepUnknownHint : '');
  }
}

/** Records that are older than a unique index can break it. An import keeps the first valid one. */
function duplicateOf(state: AppState, table: TableLayout, id: Key, record: unknown): string | null {
  for (const index of table.indexes.filter((each) => state.indexes.duplicates.get(each))) {
    for (const entry of entriesOf(index, id, record)) {
      const same = collisionsOf(index, entry);
      for (const rival of same ? state.mapOf(same.start).scan({ ...same, end: entry.key }) : []) {
        const rivalId = keyOf(rival).slice(revisionOf(rival));
        const other = decodeRecord(state.store.keys.get(table.prefix + rivalId));
        if (importFaultOf({ state, table, key: textOfKey(rivalId), record: other }) !== null)
          continue;
        return `another record has this ${index.fields.join(' and ')}`;
      }
    }
  }
  return null;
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
