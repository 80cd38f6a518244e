/** Keeps the app's code from using a stored record that lacks a field which its type promises. */
import type { Gap } from '../model/required-fields.js';
import { firstIssues, synchronous } from '../model/schema.js';
import { textOfPath } from '../wire/json.js';
import type { TableLayout } from './layout.js';
import { copyOf, fieldOf } from './rows.js';

type Path = Gap['path'];

/** The paths of the fields that the schema requires or fills in, and that the row lacks. */
export function missingFields({ schema, findGaps }: TableLayout, row: unknown): readonly Path[] {
  const gaps = findGaps?.(row);
  if (!gaps || schema === null) return none;
  let isMissing = ({ isTyped }: Gap): boolean => isTyped;
  try {
    // The schema gets a copy, because it may change its input in place.
    const result = synchronous(schema['~standard'].validate(copyOf(row)), 'a schema');
    const refused = new Set(firstIssues(result.issues ?? []).map(({ path }) => path.join()));
    isMissing = ({ path, isTyped }) =>
      result.issues
        ? isTyped || refused.has(path.join())
        : partAt(result.value, path) !== undefined;
  } catch {
    // An exception names no field.
  }
  return gaps.filter(isMissing).map(({ path }) => path);
}

const none: readonly Path[] = [];

export function missingFieldError({ name }: TableLayout, key: string, path: Path): TypeError {
  const remedy =
    path.length === 1
      ? `give the table the option defaults: { ${String(path[0])}: … }, add a migration`
      : 'add a migration';
  return new TypeError(
    `the stored record ${JSON.stringify(key)} of ${name} lacks the field ${textOfPath(path)}: ` +
      `${remedy}, or make the field optional`,
  );
}

/**
 * Makes each missing field of the row throw when it is read. This is for the records of a change:
 * a trigger that does not use the field must not block the write that repairs the record.
 */
export function guardMissingFields(table: TableLayout, key: string, row: unknown): unknown {
  for (const path of missingFields(table, row)) {
    Object.defineProperty(partAt(row, path.slice(0, -1)), String(path.at(-1)), {
      configurable: true,
      // A copy of the row must fail, too.
      enumerable: true,
      get: () => {
        throw missingFieldError(table, key, path);
      },
    });
  }
  return row;
}

function partAt(value: unknown, path: Path): unknown {
  return path.map(String).reduce(fieldOf, value);
}
