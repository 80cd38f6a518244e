/** Makes a strict schema strip certain fields, instead of refusing them. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Schema } from '../model/schema.js';
import { synchronous } from '../model/schema.js';
import type { Fields } from './rows.js';
import { fieldOf } from './rows.js';

type Path = readonly string[];

/** Standard Schema has no kinds of issues. These fields are of zod, valibot and ArkType. */
interface Issue extends StandardSchemaV1.Issue {
  readonly code?: string;
  readonly keys?: readonly string[];
  readonly type?: string;
  readonly expected?: string;
  /** For each option of a union of zod. */
  readonly errors?: readonly (readonly Issue[])[];
}

/** The value without the undeclared fields that `mayStrip` allows. */
export function withoutUndeclared(
  schema: Schema,
  given: unknown,
  mayStrip: (field: string, value: unknown) => boolean,
): unknown {
  // Valibot names only one such field of an object at a time.
  for (let value = given; ;) {
    const { issues = [] } = synchronous(schema['~standard'].validate(value), 'a schema');
    const paths = Array.from(issues, undeclaredOf)
      .flat()
      .filter((path) => {
        const [field = '', parent] = [path.at(-1), path.slice(0, -1).reduce(fieldOf, value)];
        return Object.hasOwn(parent ?? {}, field) && mayStrip(field, fieldOf(parent, field));
      });
    if (paths.length === 0) return value;
    value = without(value, paths);
  }
}

function undeclaredOf(issue: Issue): Path[] {
  const { code, type, expected, keys = [], errors = [] } = issue;
  const path = Array.from(issue.path ?? [], (each) =>
    String(typeof each === 'object' ? each.key : each),
  );
  if (code === 'unrecognized_keys') return keys.map((key) => [...path, key]);
  if (expected === 'removed' || (type === 'strict_object' && expected === 'never')) return [path];
  if (code !== 'invalid_union') return [];
  const [closest = []] = errors
    .map((option) => option.map(undeclaredOf))
    .filter((option) => option.every(({ length }) => length > 0))
    .map((option) => option.flat())
    .sort((a, b) => a.length - b.length);
  return closest.map((rest) => [...path, ...rest]);
}

function without(value: unknown, paths: readonly Path[]): unknown {
  const copy = (Array.isArray(value) ? value.slice() : { ...(value as Fields) }) as Fields;
  const below = new Map<string, Path[]>();
  for (const [field = '', ...rest] of paths) {
    if (!below.has(field)) below.set(field, []);
    below.get(field)?.push(rest);
  }
  for (const [field, rests] of below) {
    if (rests.some(({ length }) => length === 0)) Reflect.deleteProperty(copy, field);
    else copy[field] = without(copy[field], rests);
  }
  return copy;
}
