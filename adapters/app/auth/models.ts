/** Derives tables and indexes from the options of Better Auth. */
import type { BetterAuthOptions } from 'better-auth';
import type { DBFieldAttribute } from 'better-auth/db';
import { getAuthTables } from 'better-auth/db';
import * as v from 'valibot';
import { ConfigError } from '../../../lib/config.js';
import type { Schema } from '../schema.js';
import type { Selection, TableDefinition, TableReader, TableWriter } from '../table.js';

export type Fields = Readonly<Record<string, unknown>>;
export type Row = Fields & { readonly id: string };

export interface Index {
  readonly fields: readonly string[];
  readonly isUnique: boolean;
}

export interface Model {
  readonly fields: Readonly<Record<string, DBFieldAttribute>>;
  readonly indexes: readonly Index[];
  readonly schema: Schema;
}

/** Models and fields have their default names, so renaming them in the options moves no data. */
export type Models = Readonly<Record<string, Model>>;

type Table = TableReader<Row, object> & TableWriter<Row>;

/** Better Auth searches or sorts by these fields, but declares no index for them. */
const searched: Readonly<Record<string, string>> = {
  user: 'createdAt',
  session: 'expiresAt',
  account: 'accountId',
  verification: 'expiresAt',
  walletAddress: 'address',
  rateLimit: 'lastRequest',
};

const schemas: Readonly<Record<string, v.GenericSchema>> = {
  string: v.string(),
  number: v.number(),
  boolean: v.boolean(),
  date: v.date(),
  'string[]': v.array(v.string()),
  'number[]': v.array(v.number()),
};

/** Throws a ConfigError for options that rxraft does not support. */
export function modelsOf(options: BetterAuthOptions): Models {
  if (options.advanced?.database?.generateId === 'serial') {
    throw new ConfigError('generateId', "rxraft has no serial ids: remove it, or give 'uuid'");
  }
  if (options.secondaryStorage !== undefined) {
    throw new ConfigError('secondaryStorage', 'remove it: a logout there would not end any page');
  }
  const core = getAuthTables({});
  const models: Record<string, Model> = {};
  for (const [model, { fields, indexes = [] }] of Object.entries(getAuthTables(options))) {
    const all: Index[] = indexes.map((each) => ({ fields: each.fields, isUnique: !!each.unique }));
    for (const [field, { unique = false, index, references }] of Object.entries(fields)) {
      if (references?.onDelete === 'set default') {
        const text = "rxraft has no onDelete 'set default': give 'set null' or 'cascade'";
        throw new ConfigError(`${model}.${field}`, text);
      }
      const isIndexed = unique || index || references !== undefined || searched[model] === field;
      if (isIndexed && field !== 'id') all.push({ fields: [field], isUnique: unique });
    }
    // Of two indexes with one name, the table keeps the last.
    all.sort((a, b) => +a.isUnique - +b.isUnique);
    models[model] = { fields, indexes: all, schema: schemaOf(fields, core[model]?.fields) };
  }
  return models;
}

function schemaOf(fields: Model['fields'], core: Model['fields'] = {}): Schema {
  const entries: v.ObjectEntries = { id: v.string() };
  for (const [field, { type, required }] of Object.entries(fields)) {
    const schema = schemas[Array.isArray(type) ? 'string' : type] ?? v.unknown();
    // Records from before a plugin lack its fields, and must stay writable.
    const isRequired = required && field in core;
    entries[field] ??= isRequired ? schema : v.nullish(schema);
  }
  return v.looseObject(entries);
}

export function tablesOf(models: Models): Record<string, TableDefinition> {
  const tables: Record<string, TableDefinition> = {};
  for (const [model, { schema, indexes }] of Object.entries(models)) {
    const named = indexes.map(
      (each) =>
        [indexName(each.fields), each.isUnique ? { unique: each.fields } : each.fields] as const,
    );
    tables[`auth.${model}`] = {
      schema,
      indexes: Object.fromEntries(named),
      migrations: {},
      // Any field of a plugin may be a secret, and editing an e-mail address takes the account.
      secret: true,
    };
  }
  return tables;
}

/** Throws a ConfigError. */
export function tableOf(db: object, model: string): Table {
  const table = Reflect.get(db, `auth.${model}`) as Table | undefined;
  if (table !== undefined) return table;
  const text = `the app has no table auth.${model}: run login.addTo(app) on all nodes`;
  throw new ConfigError('login', text);
}

/** The records that have these values in the first fields of an index. */
export function byIndex(
  table: Table,
  fields: readonly string[],
  ...values: unknown[]
): Selection<Row, unknown> {
  type Select = (...values: unknown[]) => Selection<Row, unknown>;
  return (Reflect.get(table, indexName(fields)) as Select)(...values);
}

function indexName(fields: readonly string[]): string {
  const words = fields.map((field) => field.charAt(0).toUpperCase() + field.slice(1));
  return `by${words.join('And')}`.replace(/\W/g, '_').slice(0, 64);
}
