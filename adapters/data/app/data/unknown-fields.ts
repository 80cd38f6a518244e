/**
 * Keeps the fields of another version of the program when a command copies them, as by a spread.
 *
 * A Standard Schema does not list its fields, so a field is unknown if the schema strips it, or
 * refuses it as undeclared. An unknown field of a new value is stored only if the replaced record,
 * or one that the run has read from the table, has that unknown field with the same value.
 * Strict schemas of zod, valibot and ArkType keep such fields, too. Other strict schemas, and a
 * `v.union` of strict objects, refuse the write.
 *
 *     stored                new value                          result
 *     { n: 1, note: 'a' }   { n: 2, note: 'a' }                { n: 2, note: 'a' }
 *     { n: 1, note: 'a' }   { n: 2 }                           { n: 2 }
 *     { n: 1, note: 'a' }   { n: 2, note: 'b', secret: 'c' }   { n: 2 }
 */
import { toKey } from '../../store/internal.js';
import type { Schema } from '../model/schema.js';
import { parse } from '../model/schema.js';
import { plainValues } from '../model/users.js';
import { sortedCopy, sourcesOf } from './moved-items.js';
import { copyOf, countPaths, fieldOf, hasFields, isSameRow, nestedFields } from './rows.js';
import { requireStableOutput } from './second-parse.js';
import { withoutUndeclared } from './strict-schemas.js';

export class InvalidRecord extends TypeError {}

/** For one table in one run of a command. */
export class UnknownFields {
  /** The unknown fields of stored records, with their values. */
  private readonly stored = new Set<string | null>();
  /** The whole record that `restore` works on. */
  private output: unknown;

  /** `nextStored`: takes a record that may be the source of a field. Undefined: none is left. */
  constructor(
    private readonly schema: Schema,
    private readonly nextStored: () => unknown,
    private readonly toError: (issue: string) => InvalidRecord,
  ) {}

  /** Returns the output of the schema. A strict schema does not see the stored unknown fields. */
  parse(given: unknown): unknown {
    const output = this.parseOnce(given);
    requireStableOutput(this.schema, given, output, this.toError);
    return output;
  }

  private parseOnce(given: unknown): unknown {
    const { schema, toError } = this;
    try {
      return parse(schema, given, toError);
    } catch (error) {
      if (!(error instanceof InvalidRecord)) throw error;
      const declared = withoutUndeclared(schema, given, (...field) => this.isStored(...field));
      return parse(schema, declared, toError);
    }
  }

  /** Adds the stored unknown fields of `given` to the output that the schema has made of it. */
  restore(given: unknown, output: unknown): unknown {
    this.output = output;
    return this.restorePart(given, output, '');
  }

  private restorePart(given: unknown, output: unknown, path: string): unknown {
    if (!mayHaveMore(given, output)) return output;
    if (Array.isArray(given) && Array.isArray(output)) return this.restoreList(given, output, path);
    if (!hasFields(given) || !hasFields(output)) return output;
    const known = Object.entries(output).map(([field, part]) => [
      field,
      this.restorePart(fieldOf(given, field), part, path === '' ? field : `${path}.${field}`),
    ]);
    const unknown = Object.entries(given).filter(
      ([field, part]) => !Object.hasOwn(output, field) && this.isStored(field, part),
    );
    return Object.fromEntries([...known, ...unknown]);
  }

  /**
   * Restores items by their positions. If the schema may have moved them, an item gets the unknown
   * fields of the given item that equals it. The write fails if that does not show where such a
   * field belongs.
   */
  private restoreList(given: unknown[], output: unknown[], path: string): unknown[] {
    const restoreFrom = (sources: readonly unknown[]): unknown[] =>
      output.map((item, at) => this.restorePart(sources[at], item, `${path}[]`));
    const hasAllItems = given.length === output.length;
    if (hasAllItems && this.isInPlace(given, output)) return restoreFrom(given);
    if (!output.some(isContainer)) return output;
    const [before, after] = [countPaths(given), countPaths(output)];
    const unknownIn = (items: unknown[]): string | undefined =>
      [...nestedFields(items)].find(([below, field, value]) => {
        const isStripped = hasAllItems ? before.get(below) !== after.get(below) : !after.has(below);
        return isStripped && this.isStored(field, value);
      })?.[0];
    const unknown = unknownIn(given);
    if (unknown === undefined) return output;
    const isUnknown = (below: string, field: string, value: unknown): boolean =>
      !after.has(below) && this.isStored(field, value);
    const places = sourcesOf(given, output, {
      keyOf: (item) => textOf(sortedCopy(item, isUnknown)),
      isSource: (item, made) => !this.isChanged(item, made),
    });
    // A changed item may be one that has an unknown field, or may have become equal to one.
    const isSure = (found: readonly number[]): boolean =>
      !found.includes(-1) ||
      (unknownIn(given.filter((_, at) => !found.includes(at))) === undefined && this.isSettled());
    if (places !== null && isSure(places)) return restoreFrom(places.map((at) => given[at]));
    throw this.toError(
      `the schema changes or merges the items of a list, so it can't keep the unknown field ` +
        `${path}${unknown}. Declare the field, leave it out, or change the list before the write`,
    );
  }

  /** A move changes two positions, but at one of them it may look like an added field. */
  private isInPlace(given: unknown[], output: unknown[]): boolean {
    const [changed, ...more] = [...given.keys()].filter((at) =>
      this.isChanged(given[at], output[at]),
    );
    if (changed === undefined || more.length > 0) return changed === undefined;
    return !given.some(
      (item, at) =>
        mayHaveMore(output[at], item) &&
        !this.isChanged(item, output[changed]) &&
        !isSameRow(output[at], output[changed]),
    );
  }

  /** Whether the schema leaves its own output as it is, and so also the items that were stored. */
  private isSettled(): boolean {
    try {
      return isSameRow(knownPartOf(this.schema, copyOf(this.output)), this.output);
    } catch {
      return false;
    }
  }

  /** Whether the schema has done more than add fields, and strip stored unknown ones. */
  private isChanged(given: unknown, output: unknown): boolean {
    if (given === output || given === undefined || Object.is(given, output)) return false;
    if (!isContainer(given) || !isContainer(output)) {
      return typeof given !== 'object' || textOf(given) !== textOf(output);
    }
    return Object.entries(given).some(([field, part]) =>
      Object.hasOwn(output, field)
        ? this.isChanged(part, fieldOf(output, field))
        : !this.isStored(field, part),
    );
  }

  private isStored(field: string, value: unknown): boolean {
    const text = textOf([field, value]);
    if (text === null) return false;
    while (!this.stored.has(text)) {
      const record = this.nextStored();
      if (record === undefined) return false;
      try {
        this.noteStripped(record, knownPartOf(this.schema, record));
      } catch {
        // Any field of an invalid record may be unknown.
        this.noteStripped(record, undefined);
      }
    }
    return true;
  }

  private noteStripped(value: unknown, output: unknown): void {
    if (!isContainer(value)) return;
    for (const [field, part] of Object.entries(value)) {
      const isKnown = Array.isArray(value) || Object.hasOwn(output ?? {}, field);
      if (!isKnown) this.stored.add(textOf([field, part]));
      this.noteStripped(part, fieldOf(output, field));
    }
  }
}

/**
 * For a patch: the stored record without the fields that the schema has kept in `before`, and has
 * dropped in its `output` for the patched record. An unknown field is in neither, so it stays.
 *
 *     stored   { access: 'link', token: 't', note: 'a' }
 *     before   { access: 'link', token: 't' }              as the schema keeps it
 *     output   { access: 'private' }
 *     result   { access: 'link', note: 'a' }
 */
export function withoutDropped(
  schema: Schema,
  stored: object,
  before: unknown,
  output: unknown,
): object {
  if (!mayHaveMore(stored, output)) return stored;
  let known: unknown;
  try {
    known = knownPartOf(schema, copyOf(before));
  } catch {
    // Any field of an invalid record may be unknown.
    return stored;
  }
  const copy = copyOf(stored) as object;
  removeLost([copy], [known], [output]);
  return copy;
}

/**
 * Each argument has all values at one path, such as the items of a list. A schema may move those,
 * so they lose only a field that none of them has left, and nothing if their number has changed.
 */
function removeLost(stored: unknown[], before: unknown[], after: unknown[]): void {
  if (before.length !== after.length) return;
  if (stored.some(Array.isArray)) return removeLost(stored.flat(), before.flat(), after.flat());
  if (!after.some(hasFields)) return;
  const [own, left] = [valuesByField(stored), valuesByField(after)];
  const lost = new Set<string>();
  for (const [field, known] of valuesByField(before)) {
    if (left.has(field)) removeLost(own.get(field) ?? [], known, left.get(field) ?? []);
    else lost.add(field);
  }
  for (const each of stored.filter(hasFields)) {
    for (const field of Object.keys(each)) if (lost.has(field)) Reflect.deleteProperty(each, field);
  }
}

function valuesByField(all: unknown[]): Map<string, unknown[]> {
  const values = new Map<string, unknown[]>();
  for (const [field, value] of all.filter(hasFields).flatMap((each) => Object.entries(each))) {
    if (value === undefined) continue;
    if (!values.has(field)) values.set(field, []);
    values.get(field)?.push(value);
  }
  return values;
}

/** Applies the schema to a stored record without its unknown fields. Throws as `parse` does. */
function knownPartOf(schema: Schema, record: unknown): unknown {
  const declared = withoutUndeclared(schema, record, () => true);
  return parse(schema, declared, (issue) => new InvalidRecord(issue));
}

function isContainer(value: unknown): value is object {
  return Array.isArray(value) || hasFields(value);
}

/** False only if `other` has all fields of `value`. Most writes end with this check. */
export function mayHaveMore(value: unknown, other: unknown): boolean {
  if (value === other) return false;
  if (Array.isArray(value)) {
    return !Array.isArray(other) || value.some((item, at) => mayHaveMore(item, other[at]));
  }
  if (!hasFields(value)) return false;
  if (!hasFields(other)) return true;
  for (const field in value) {
    if (!Object.hasOwn(other, field) || mayHaveMore(value[field], other[field])) return true;
  }
  return false;
}

/** The same for equal values. Null: no record can have this value. */
function textOf(value: unknown): string | null {
  try {
    return toKey(plainValues.encode(value));
  } catch {
    return null;
  }
}
