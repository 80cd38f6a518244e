/**
 * A new, removed or changed default gives old records another value without a write. So the entry
 * of a trigger notes the defaults of each table that it has used, and this file compares them with
 * those of the program. leader/triggers/trigger-defaults.ts refuses what would mix the two.
 */
import { digestOf } from '../../../node/replica/internal.js';
import type { JsonSchema } from '../model/json-schema.js';
import { jsonSchemaOf } from '../model/json-schema.js';
import type { Schema } from '../model/schema.js';
import { plainValues } from '../model/users.js';
import type { TableLayout } from './layout.js';

/**
 * The digest of a default, or null for a field without one. `stored`: a write has stored a default
 * that the trigger had not seen, so each record may have that value. `unapplied`: the schema had a
 * default under a release whose reads ignored it.
 */
export type SeenDefault = number | null | 'stored' | 'unapplied';

export type SeenFields = readonly (readonly [field: string, seen: SeenDefault])[];

export interface Comparison {
  /** With the fields that are new in the schema. A trigger can't have used those before. */
  readonly seen: SeenFields;
  /** The entry of the trigger does not have `seen` yet. */
  readonly isNew: boolean;
  /** The fields whose default the trigger has not seen. */
  readonly changed: readonly string[];
  /** Those of `changed` that are `stored`. */
  readonly stored: readonly string[];
}

export type SeenTables = readonly (readonly [table: string, fields: SeenFields])[];

/** Those of one table in this program. */
export class TableDefaults {
  readonly digests: ReadonlyMap<string, number>;
  private declared: readonly string[] | undefined;

  constructor(private readonly table: TableLayout) {
    this.digests = new Map(
      table.defaults.map(([field, value]) => [field, digestOf(plainValues.encode(value))]),
    );
  }

  /** `known`: the defaults that a trigger without `noted` has seen. */
  compare(
    noted: SeenFields | undefined,
    known: ReadonlyMap<string, SeenDefault> = this.digests,
  ): Comparison {
    const { digests } = this;
    this.declared ??= declaredFields(this.table.schema);
    // If the schema does not list its fields, each one may have existed before.
    const isListed = this.declared.length > 0;
    const fields = new Set([...this.declared, ...digests.keys()]);
    const first = noted === undefined ? known : isListed ? digests : undefined;
    const seen = new Map(noted ?? known);
    for (const field of fields) if (!seen.has(field)) seen.set(field, first?.get(field) ?? null);
    const changed = [...seen.keys()].filter(
      (field) =>
        (fields.has(field) || !isListed) && seen.get(field) !== (digests.get(field) ?? null),
    );
    const stored = changed.filter((field) => seen.get(field) === 'stored');
    return { seen: [...seen], isNew: seen.size !== noted?.length, changed, stored };
  }
}

/** Empty: the schema does not list its fields, or it keeps further ones. */
function declaredFields(schema: (Schema & { readonly shape?: object }) | null): string[] {
  const partsOf = (part: JsonSchema): JsonSchema[] => [
    part,
    ...(part.anyOf ?? part.oneOf ?? part.allOf ?? []).flatMap(partsOf),
  ];
  const parts = partsOf(jsonSchemaOf(schema));
  if (parts.some(({ additionalProperties }) => additionalProperties)) return [];
  // Zod 3 has no JSON Schema.
  return parts.flatMap(({ properties = schema?.shape ?? {} }) => Object.keys(properties));
}
