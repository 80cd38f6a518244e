/** Finds the required fields that a record lacks, without the cost of running its schema. */
import type { JsonSchema } from './json-schema.js';

export interface Gap {
  readonly path: readonly (string | number)[];
  /** False: the type of the field is unknown, and may include `undefined`. */
  readonly isTyped: boolean;
}

/** Returns null if the value lacks nothing. It ignores parts of another type. */
export type GapFinder = (value: unknown) => Gap[] | null;

type Fields = Readonly<Record<string, unknown>>;

/** Null: the schema requires no field. */
export function gapFinderOf(root: JsonSchema): GapFinder | null {
  return new Compiler(root).compile(root);
}

class Compiler {
  private readonly byReference = new Map<string, { find: GapFinder | null }>();

  constructor(private readonly root: JsonSchema) {}

  compile(schema: JsonSchema | boolean | undefined): GapFinder | null {
    if (typeof schema !== 'object') return null;
    const finders = [
      this.ofReference(schema),
      this.ofFields(schema),
      this.ofMap(schema),
      this.ofList(schema),
      this.ofUnion(schema.anyOf ?? schema.oneOf ?? []),
      ...(schema.allOf ?? []).map((part) => this.compile(part)),
    ].filter((find) => find !== null);
    if (finders.length < 2) return finders[0] ?? null;
    return (value) => finders.reduce<Gap[] | null>((gaps, find) => add(gaps, find(value)), null);
  }

  private ofReference(schema: JsonSchema): GapFinder | null {
    if (schema.$ref === undefined) return null;
    const known = this.byReference.get(schema.$ref);
    const target = known ?? { find: null };
    this.byReference.set(schema.$ref, target);
    if (known === undefined) target.find = this.compile(this.resolve(schema));
    return (value) => target.find?.(value) ?? null;
  }

  private ofFields({ properties = {}, required = [] }: JsonSchema): GapFinder | null {
    const fields = Object.entries(properties)
      .map(([name, part]) => ({
        name,
        isRequired: required.includes(name),
        isTyped: this.isTyped(part),
        isInherited: name in Object.prototype,
        find: this.compile(part),
      }))
      .filter(({ isRequired, find }) => isRequired || find !== null);
    if (fields.length === 0) return null;
    return (value) => {
      if (typeof value !== 'object' || value === null) return null;
      let gaps: Gap[] | null = null;
      for (const { name, isRequired, isTyped, isInherited, find } of fields) {
        const part =
          isInherited && !Object.hasOwn(value, name) ? undefined : (value as Fields)[name];
        if (part !== undefined) {
          if (find !== null) gaps = add(gaps, find(part), name);
        } else if (isRequired && (isTyped || !Object.hasOwn(value, name))) {
          gaps = add(gaps, [{ path: [name], isTyped }]);
        }
      }
      return gaps !== null && isObject(value) ? gaps : null;
    };
  }

  private ofMap({ properties = {}, additionalProperties }: JsonSchema): GapFinder | null {
    const find = this.compile(additionalProperties);
    if (find === null) return null;
    return (value) => {
      let gaps: Gap[] | null = null;
      for (const [key, part] of isObject(value) ? Object.entries(value) : []) {
        if (!Object.hasOwn(properties, key)) gaps = add(gaps, find(part), key);
      }
      return gaps;
    };
  }

  private ofList({ prefixItems = [], items }: JsonSchema): GapFinder | null {
    const first = prefixItems.map((item) => this.compile(item));
    const rest = this.compile(items);
    if (rest === null && first.every((find) => find === null)) return null;
    return (value) => {
      if (!Array.isArray(value)) return null;
      let gaps: Gap[] | null = null;
      for (let at = 0; at < value.length; at += 1) {
        const find = at < first.length ? first[at] : rest;
        gaps = add(gaps, find?.(value[at]) ?? null, at);
      }
      return gaps;
    };
  }

  /** A value lacks nothing if it has all fields of one option that it may belong to. */
  private ofUnion(all: readonly JsonSchema[]): GapFinder | null {
    const options = all.map((each) => ({ fits: this.testOf(each), find: this.compile(each) }));
    if (options.every(({ find }) => find === null)) return null;
    return (value) => {
      let closest: Gap[] | null = null;
      for (const { fits, find } of options) {
        if (!fits(value)) continue;
        const gaps = find?.(value) ?? null;
        if (gaps === null) return null;
        if (closest === null || gaps.length < closest.length) closest = gaps;
      }
      return closest;
    };
  }

  /** The test is false for a value of another type, or with another literal in a field. */
  private testOf(option: JsonSchema): (value: unknown) => boolean {
    const { type, properties = {} } = this.resolve(option);
    const literals = Object.entries(properties).flatMap(([name, part]) => {
      const values = part.const === undefined ? part.enum : [part.const];
      return values === undefined ? [] : [{ name, values }];
    });
    if (type === 'array') return Array.isArray;
    if (type !== 'object') return () => type === undefined;
    return (value) =>
      isObject(value) &&
      literals.every(
        ({ name, values }) => value[name] === undefined || values.includes(value[name]),
      );
  }

  private isTyped(schema: JsonSchema): boolean {
    const options = schema.anyOf ?? schema.oneOf;
    return options?.every((each) => this.isTyped(each)) ?? this.resolve(schema).type !== undefined;
  }

  private resolve(schema: JsonSchema): JsonSchema {
    const steps = schema.$ref?.split('/').slice(1);
    const step = (part: unknown, name: string): unknown => (isObject(part) ? part[name] : {});
    return steps === undefined ? schema : (steps.reduce(step, this.root) ?? {});
  }
}

function isObject(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  return !Array.isArray(value) && !(value instanceof Date) && !(value instanceof Uint8Array);
}

/** `step`: leads to the part in which the gaps were found. */
function add(gaps: Gap[] | null, found: Gap[] | null, step?: string | number): Gap[] | null {
  if (found === null) return gaps;
  const all = gaps ?? [];
  for (const gap of found)
    all.push(step === undefined ? gap : { ...gap, path: [step, ...gap.path] });
  return all;
}
