/**
 * Refuses a record that its schema would change again. A stored record passes the schema each time
 * it is written back, imported or migrated, so a transform from euros to cents would repeat.
 */
import type { Schema } from '../model/schema.js';
import { firstIssues, synchronous } from '../model/schema.js';
import { plainValues } from '../model/users.js';
import { copyOf, fieldOf, hasFields, isSameRow } from './rows.js';

type Path = readonly string[];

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
  const path = repeatedChange(schema, given, first, second);
  if (path === undefined) return;
  const [field] = path;
  throw toError(
    `the schema would change ${field === undefined ? 'it' : `the field ${field}`} again at each ` +
      "write: move the transform from the table's schema to that of the command's input",
  );
}

/**
 * Skips the parts that vary for the same input, such as a time. The order of the parses matters:
 * if a clock has ticked between two of them, it differs in each later one, too.
 */
function repeatedChange(
  schema: Schema,
  given: unknown,
  first: unknown,
  second: unknown,
): Path | undefined {
  const again = (value: unknown): unknown => parseAgain(schema, given, () => copyOfInput(value));
  const changes = differences(first, second);
  const third = again(second);
  if (third === undefined) return changes[0];
  const changesAgain = differsAt(second, third);
  const secondVaries = differsAt(second, again(first));
  const anew = again(given);
  const firstVaries = anew === undefined ? () => true : differsAt(first, anew);
  // A schema that has changed `given` in place only seems to vary. The later parses have copies.
  return changes.find((path) => !firstVaries(path) || (changesAgain(path) && !secondVaries(path)));
}

function differsAt(a: unknown, b: unknown): (path: Path) => boolean {
  const paths = new Set(differences(a, b).map((path) => JSON.stringify(path)));
  return (path) => paths.has(JSON.stringify(path));
}

/** The innermost parts that differ. Lists of different lengths differ as a whole. */
function differences(a: unknown, b: unknown, path: Path = []): Path[] {
  if (isSameRow(a, b)) return [];
  const areLists = Array.isArray(a) && Array.isArray(b) && a.length === b.length;
  if (!areLists && !(hasFields(a) && hasFields(b))) return [path];
  return Object.keys({ ...(a as object), ...(b as object) }).flatMap((field) =>
    differences(fieldOf(a, field), fieldOf(b, field), [...path, field]),
  );
}

/** Unlike a stored value, an input may contain instances of classes. It keeps those. */
function copyOfInput(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOfInput);
  if (value instanceof Date || value instanceof Uint8Array) return copyOf(value);
  if (!hasFields(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOfInput(part)]));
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
      if (path.length > 0) mixed[String(path[0])] = copyOfInput(fieldOf(given, String(path[0])));
    }
    const last = synchronous(schema['~standard'].validate(mixed), 'a schema');
    return last.issues === undefined ? last.value : undefined;
  } catch {
    return undefined;
  }
}
