/** What a table's schema allows at one place of a record. */
import type { JsonSchema } from '../../../data/app/internal.js';
import { fieldOf } from '../../../data/app/internal.js';

const typeNames: Readonly<Record<string, string>> = {
  string: 'text',
  integer: 'number',
  object: 'json',
  array: 'json',
};

export class Shape {
  /** As `--types` names them, without null. Empty: the schema does not tell. */
  readonly types: readonly string[];
  readonly allowsNull: boolean;
  readonly allowsText: boolean;
  /** It takes whole numbers, and no fractions. */
  readonly isInteger: boolean;
  /** It takes only texts such as 2030-01-31. */
  readonly isIsoDay: boolean;
  /** The schema lists the fields beside this one, but not this one. */
  readonly isUndeclared: boolean;
  /** The schema says that it keeps the fields that it does not list. */
  readonly isLoose: boolean;
  /** The fields that the schema lists. */
  readonly names: ReadonlySet<string>;
  private readonly options: readonly JsonSchema[];
  private readonly tupleLength: number;
  /** Null stands for all undeclared fields. */
  private readonly parts = new Map<string | number | null, Shape>();

  /**
   * A value may fit any of the `schemas`. `isRequired`, which only columns use: the field needs a
   * value and has no default. `isGiven`: the type comes from `--types`.
   */
  constructor(
    private readonly root: JsonSchema,
    schemas: readonly JsonSchema[] = [root],
    readonly isRequired = false,
    readonly isGiven = false,
  ) {
    this.options = optionsOf(root, schemas);
    const lists = this.options.map(typesOf);
    const types = new Set(lists.some(({ length }) => length === 0) ? [] : lists.flat());
    this.allowsNull = types.size === 0 || types.delete('null');
    this.types = [...types];
    this.allowsText = types.size === 0 || types.has('text');
    const declared = this.options.flatMap(({ type }) => type);
    this.isInteger = declared.includes('integer') && !declared.includes('number');
    this.isIsoDay =
      types.size === 1 &&
      this.options.every((each) => each.type === 'null' || fieldOf(each, 'format') === 'date');
    this.isUndeclared = schemas.length === 0;
    this.isLoose = this.options.some(({ additionalProperties }) => additionalProperties);
    this.names = new Set(this.options.flatMap(({ properties = {} }) => Object.keys(properties)));
    this.tupleLength = Math.max(0, ...this.options.map((each) => each.prefixItems?.length ?? 0));
  }

  /** Only for the root: the table refuses each record that lacks one of these. */
  get neededFields(): string[] {
    return this.root.neededFields?.filter((name) => this.field(name).isRequired) ?? [];
  }

  field(name: string): Shape {
    const key = this.names.has(name) ? name : null;
    return this.part(key, (option) => {
      if (key !== null) return fieldOf(option.properties, name);
      if (option.properties === undefined) return option.additionalProperties ?? {};
      const rest = option.additionalProperties;
      return Object.keys(rest ?? {}).length > 0 && rest;
    });
  }

  item(at: number): Shape {
    return this.part(
      Math.min(at, this.tupleLength),
      (each) => each.prefixItems?.[at] ?? each.items,
    );
  }

  /** The same place, with the type that the operator has given. */
  withType(type: string): Shape {
    // For a field of integers, the given type also admits amounts with a currency.
    if (this.types.join() === type && !this.isInteger && type !== 'bigint') return this;
    const schema = { type: this.allowsNull ? [type, 'null'] : type };
    return new Shape(this.root, [schema], this.isRequired, true);
  }

  private part(key: string | number | null, select: (option: JsonSchema) => unknown): Shape {
    let part = this.parts.get(key);
    if (part !== undefined) return part;
    const options = this.options.filter(({ type }) => type !== 'null');
    const schemas = options.map(select).filter(Boolean) as JsonSchema[];
    const name = String(key);
    const isRequired =
      !this.root.tableDefaults?.includes(name) &&
      options.every(({ required }) => required?.includes(name));
    this.parts.set(key, (part = new Shape(this.root, schemas, isRequired)));
    return part;
  }
}

/** Resolves unions and references, which may be circular. */
function optionsOf(root: JsonSchema, schemas: readonly JsonSchema[]): JsonSchema[] {
  const options: JsonSchema[] = [];
  const all = new Set(schemas);
  for (const schema of all) {
    const { $ref, anyOf, oneOf, allOf, type } = schema;
    const others = $ref === undefined ? (anyOf ?? oneOf ?? allOf) : [targetOf(root, $ref)];
    if (others === undefined || type !== undefined) options.push(schema);
    else for (const other of others) all.add(other);
  }
  return options;
}

function targetOf(root: JsonSchema, pointer: string): JsonSchema {
  const path = pointer.split('/').map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'));
  return path.slice(1).reduce<unknown>(fieldOf, root) ?? {};
}

function typesOf(schema: JsonSchema): string[] {
  const values = schema.const === undefined ? (schema.enum ?? []) : [schema.const];
  const types = schema.type ?? values.map((value) => (value === null ? 'null' : typeof value));
  return [types].flat().map((type) => typeNames[type] ?? type);
}
