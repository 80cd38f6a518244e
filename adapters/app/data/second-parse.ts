/**
 * Refuses a record that its schema would change again. A stored record passes the schema each time
 * it is written back, imported or migrated, so a transform from euros to cents would repeat.
 */
import type { Schema } from '../model/schema.js';
import { firstIssues, synchronous } from '../model/schema.js';
import { plainValues } from '../model/users.js';
import { fieldOf, hasFields, isSameRow } from './rows.js';

/** `output`: what the schema has made of `given`. */
export function requireStableOutput(
  schema: Schema,
  given: unknown,
  output: unknown,
  toError: (issue: string) => Error,
): void {
  // Most writes end here. A schema that returns its input may have changed it in place.
  if (output === undefined || (!isOneObject(given, output) && isSameRow(given, output))) return;
  const bytes = plainValues.encode(output);
  const second = parseAgain(schema, given, () => plainValues.decode(bytes));
  const first = plainValues.decode(bytes);
  if (second === undefined || isSameRow(first, second)) return;
  const field = Object.keys(
    hasFields(first) && hasFields(second) ? { ...first, ...second } : {},
  ).find((each) => !isSameRow(fieldOf(first, each), fieldOf(second, each)));
  throw toError(
    `the schema would change ${field === undefined ? 'it' : `the field ${field}`} again at each ` +
      "write: move the transform from the table's schema to that of the command's input",
  );
}

function isOneObject(given: unknown, output: unknown): boolean {
  return given === output && typeof given === 'object';
}

/**
 * Undefined: the schema refuses its output, so no write can change it unnoticed. If it refuses only
 * some fields, a command can give those anew and copy the others, so this does the same.
 */
function parseAgain(schema: Schema, given: unknown, copyOutput: () => unknown): unknown {
  try {
    const result = synchronous(schema['~standard'].validate(copyOutput()), 'a schema');
    if (result.issues === undefined) return result.value;
    const mixed = copyOutput();
    if (!hasFields(mixed)) return undefined;
    for (const { path } of firstIssues(result.issues)) {
      if (path.length > 0) mixed[String(path[0])] = fieldOf(given, String(path[0]));
    }
    const last = synchronous(schema['~standard'].validate(mixed), 'a schema');
    return last.issues === undefined ? last.value : undefined;
  } catch {
    return undefined;
  }
}
