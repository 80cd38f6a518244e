/** Tells the types of a table's fields, as far as the public interface of its schema does. */
import type { StandardJSONSchemaV1 } from '@standard-schema/spec';
import type { Schema } from './schema.js';
import { synchronous } from './schema.js';

/** The part of JSON Schema that an import reads, with the further types `date` and `bigint`. */
export interface JsonSchema {
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
  readonly prefixItems?: readonly JsonSchema[];
  readonly items?: JsonSchema | boolean;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly allOf?: readonly JsonSchema[];
  readonly $ref?: string;
  /** Only at the root: the fields that have a value in the table's option `defaults`. */
  readonly tableDefaults?: readonly string[];
  /** Only at the root: the fields that the schema has missed in an empty record. */
  readonly neededFields?: readonly string[];
}

/** The documented properties of valibot's schemas. Each type has some of them. */
interface Valibot {
  readonly type: string;
  readonly entries?: Readonly<Record<string, Valibot>>;
  readonly wrapped: Valibot;
  readonly item: Valibot;
  readonly value: Valibot;
  readonly options: readonly Valibot[];
  readonly literal: unknown;
  readonly default?: unknown;
  readonly pipe?: readonly { readonly kind: string; readonly type: string }[];
}

/** The documented options with which a library reports the types that JSON lacks. */
const vendorOptions: Readonly<Record<string, Record<string, unknown>>> = {
  zod: {
    unrepresentable: 'any',
    override: (each: Record<'zodSchema' | 'jsonSchema', { type?: string }>): void => {
      const { type } = each.zodSchema;
      if (type === 'date' || type === 'bigint') each.jsonSchema.type = type;
    },
  },
  arktype: {
    fallback: {
      date: (): JsonSchema => ({ type: 'date' }),
      domain: ({ domain }: { domain: string }): JsonSchema => ({ type: domain }),
      default: ({ base }: { base: JsonSchema }): JsonSchema => base,
    },
  },
};

const maxDepth = 8;

/** Describes a schema, or is empty if that tells nothing. */
export function jsonSchemaOf(
  schema: Schema | null,
  side: 'input' | 'output' = 'input',
): JsonSchema {
  const standard: Partial<StandardJSONSchemaV1.Props> = schema?.['~standard'] ?? {};
  const { vendor = '', jsonSchema } = standard;
  try {
    if (vendor === 'valibot') return ofValibot(schema as unknown as Valibot, side === 'output', 0);
    if (vendor === 'zod' && !jsonSchema && side === 'output') return ofShape(schema as Schema);
    const libraryOptions = vendorOptions[vendor];
    return jsonSchema?.[side]({ target: 'draft-2020-12', libraryOptions }) ?? {};
  } catch {
    // The standard lets a library throw for a schema that it can't describe.
    return {};
  }
}

/** Zod 3 and Zod Mini have no JSON Schema, but tell the fields of an object. */
function ofShape({ shape }: Schema & { shape?: Readonly<Record<string, Schema>> }): JsonSchema {
  const fields = Object.entries(shape ?? {});
  const required = fields.flatMap(([name, part]) => {
    const result = synchronous(part['~standard'].validate(undefined), 'a schema');
    return result.issues === undefined && result.value === undefined ? [] : name;
  });
  return { properties: Object.fromEntries(required.map((name) => [name, {}])), required };
}

/** Valibot has Standard JSON Schema only through another package. */
function ofValibot(schema: Valibot, isOutput: boolean, depth: number): JsonSchema {
  if (depth > maxDepth || (isOutput && mayChangeType(schema))) return {};
  const below = (part: Valibot): JsonSchema => ofValibot(part, isOutput, depth + 1);
  const isOptional = (part: Valibot): boolean =>
    isOutput
      ? /optional|nullish/.test(part.type) && part.default === undefined
      : /^(exact_)?optional$/.test(part.type);
  const { type, entries } = schema;
  if (entries !== undefined) {
    const fields = Object.entries(entries);
    return {
      type: 'object',
      properties: Object.fromEntries(fields.map(([name, part]) => [name, below(part)])),
      required: fields.flatMap(([name, part]) => (isOptional(part) ? [] : name)),
      ...(type === 'loose_object' && { additionalProperties: {} }),
    };
  }
  switch (type) {
    case 'optional':
    case 'exact_optional':
      return ofValibot(schema.wrapped, isOutput, depth);
    case 'nullable':
    case 'nullish':
      return { anyOf: [ofValibot(schema.wrapped, isOutput, depth), { type: 'null' }] };
    case 'union':
    case 'variant':
    case 'intersect':
      return { anyOf: schema.options.map(below) };
    case 'picklist':
    case 'enum':
      return { type: schema.options.map((option) => typeof option) };
    case 'literal':
      return { type: typeof schema.literal, ...(isOutput && { const: schema.literal }) };
    case 'array':
      return { type, items: below(schema.item) };
    case 'record':
      return { type: 'object', additionalProperties: below(schema.value) };
    default:
      return /^(string|number|boolean|date|bigint|null)$/.test(type) ? { type } : {};
  }
}

function mayChangeType({ pipe = [] }: Valibot): boolean {
  return pipe.slice(1).some(({ kind, type }) => kind === 'schema' || /transform$/.test(type));
}
