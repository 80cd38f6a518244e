/**
 * Keeps the fields that another version of the program has stored.
 *
 * A Standard Schema does not list its fields. So a field is unknown if the schema strips it from a
 * stored record, or refuses it as undeclared. It stays in its place, and it goes with an object
 * that a command copies to another place. Its value always comes from a stored record.
 */
import { toKey } from '../../store/index.js';
import type { Schema } from '../schema.js';
import { parse } from '../schema.js';
import { plainValues } from '../users.js';
import { fieldOf, hasFields } from './rows.js';
import { withoutUndeclared } from './strict-schemas.js';

/** A part of a record, before and after the schema. Without `output`, the record is invalid. */
interface Parsed {
  readonly input: unknown;
  readonly output: unknown;
}

const nothing: Parsed = { input: undefined, output: undefined };

/** For one table in one run of a command. */
export class UnknownFields {
  /** The unknown fields of stored records, with their values. */
  private readonly seen = new Set<string | null>();

  /** `nextRead`: takes one of the records that the command has read. Undefined: none is left. */
  constructor(
    private readonly schema: Schema,
    private readonly nextRead: () => unknown,
  ) {}

  /** The record that replaces `before`. Throws as `parse` does. */
  parse(given: unknown, before: unknown, toError: (issue: string) => Error): unknown {
    const { schema } = this;
    let output: unknown, old: Parsed | undefined;
    try {
      output = parse(schema, given, toError);
      if (!mayHaveMore(given, output) && !mayHaveMore(before, output)) return output;
    } catch (error) {
      if (!(error instanceof InvalidRecord)) throw error;
      old = this.inspect(before);
      const declared = withoutUndeclared(schema, given, (...field) => this.isStored(...field));
      output = parse(schema, declared, toError);
    }
    old ??= this.inspect(before);
    if (this.seen.size === 0 && !mayHaveMore(given, output)) return output;
    return this.restore({ input: given, output }, old);
  }

  private restore(next: Parsed, old: Parsed): unknown {
    const { output } = next;
    if (!isContainer(output)) return output;
    if (Array.isArray(output)) return this.restoreList(itemsOf(next), itemsOf(old));
    const known = Object.keys(output).map((field) => [
      field,
      this.restore(partOf(next, field), partOf(old, field)),
    ]);
    const kept = hasFields(old.output) ? strippedOf(old) : [];
    const copied = strippedOf(next).filter((field) => this.isStored(...field));
    const unknown = [...kept, ...copied].filter(([field]) => !Object.hasOwn(output, field));
    return Object.fromEntries([...known, ...unknown]);
  }

  /** Items change their places, so an item replaces the one with its id, or else an equal one. */
  private restoreList(items: readonly Parsed[], oldItems: readonly Parsed[]): unknown[] {
    const identityOf = ({ output }: Parsed): string | null =>
      isContainer(output) ? textOf(fieldOf(output, 'id') ?? output) : null;
    const byIdentity = new Map<string | null, Parsed>();
    for (const item of oldItems) {
      const identity = identityOf(item);
      byIdentity.set(identity, identity === null || byIdentity.has(identity) ? nothing : item);
    }
    const isInPlace =
      items.length === oldItems.length &&
      items.every(
        (item, at) =>
          identityOf(item) === identityOf(oldItems[at] as Parsed) &&
          !mayHaveMore(item.input, item.output),
      );
    return items.map((item, at) =>
      this.restore(item, (isInPlace ? oldItems[at] : byIdentity.get(identityOf(item))) ?? nothing),
    );
  }

  private isStored(field: string, value: unknown): boolean {
    const text = textOf([field, value]);
    if (text === null) return false;
    while (!this.seen.has(text)) {
      const record = this.nextRead();
      if (record === undefined) return false;
      this.inspect(record);
    }
    return true;
  }

  /** Notes the unknown fields of a stored record. Any field of an invalid one may be unknown. */
  private inspect(input: unknown): Parsed {
    if (!isContainer(input)) return nothing;
    const parsed = { input, output: knownPartOf(this.schema, input) };
    this.note(parsed);
    return parsed;
  }

  private note(parsed: Parsed): void {
    const { input, output } = parsed;
    if (!isContainer(input)) return;
    for (const field of strippedOf(parsed)) this.seen.add(textOf(field));
    const parts = Array.isArray(output)
      ? itemsOf(parsed)
      : Object.keys(input).map((field) => partOf(parsed, field));
    for (const part of parts) this.note(part);
  }
}

/** What `toError` returns. */
export class InvalidRecord extends TypeError {}

function knownPartOf(schema: Schema, record: unknown): unknown {
  try {
    const declared = withoutUndeclared(schema, record, () => true);
    return parse(schema, declared, (issue) => new InvalidRecord(issue));
  } catch {
    return undefined;
  }
}

function isContainer(value: unknown): value is object {
  return Array.isArray(value) || hasFields(value);
}

/** False only if `other` has all fields of `value`. Most writes end with this check. */
function mayHaveMore(value: unknown, other: unknown): boolean {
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

function strippedOf({ input, output }: Parsed): [field: string, value: unknown][] {
  const fields = hasFields(input) ? Object.entries(input) : [];
  return hasFields(output) ? fields.filter(([field]) => !Object.hasOwn(output, field)) : fields;
}

function partOf({ input, output }: Parsed, field: string): Parsed {
  return { input: fieldOf(input, field), output: fieldOf(output, field) };
}

/** A schema may sort or filter a list, so an item of its output may come from another place. */
function itemsOf({ input, output }: Parsed): Parsed[] {
  if (!Array.isArray(output)) return [];
  const inputs: readonly unknown[] = Array.isArray(input) ? input : [];
  return output.map((item: unknown, at) => {
    const isSource = (each: unknown): boolean => each !== undefined && agrees(each, item);
    if (!isContainer(item) || isSource(inputs[at])) return { input: inputs[at], output: item };
    const inPlace = inputs.length === output.length ? inputs[at] : undefined;
    const isMoved = (each: unknown, from: number): boolean =>
      isSource(each) && !(from < output.length && agrees(each, output[from]));
    return { input: inputs.find(isMoved) ?? inPlace ?? inputs.find(isSource), output: item };
  });
}

/** Whether the fields that both have are equal. */
function agrees(input: unknown, output: unknown): boolean {
  if (input === output || input === undefined) return true;
  if (!isContainer(output)) return typeof output === 'object' && textOf(input) === textOf(output);
  if (!isContainer(input)) return false;
  return Object.keys(output).every((field) =>
    agrees(fieldOf(input, field), fieldOf(output, field)),
  );
}

/** The same for equal values. Null: no record can have this value. */
function textOf(value: unknown): string | null {
  try {
    return toKey(plainValues.encode(value));
  } catch {
    return null;
  }
}
