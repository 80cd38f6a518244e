/** Derives tables and indexes from the options of Better Auth. */
import { createHash } from 'node:crypto';
import type { BetterAuthOptions } from 'better-auth';
import type { DBFieldAttribute } from 'better-auth/db';
import { getAuthTables } from 'better-auth/db';
import * as v from 'valibot';
import { ConfigError } from '../../../../lib/index.js';
import { ofLibrary } from '../data/layout.js';
import { copyOf } from '../data/rows.js';
import { isEqual } from '../wire/patch.js';
import type { Schema } from '../model/schema.js';
import type { Selection, TableDefinition, TableReader, TableWriter } from '../model/table.js';
import { plainValues } from '../model/users.js';

export type Fields = Readonly<Record<string, unknown>>;
export type Row = Fields & { readonly id: string };

export interface Index {
  readonly fields: readonly string[];
  readonly isUnique: boolean;
}

/** The `field` of a `model` holds the value of the `parentField` of a `parent`. */
interface Reference {
  readonly model: string;
  readonly field: string;
  readonly parent: string;
  readonly parentField: string;
  readonly onDelete: string;
}

export interface Model {
  readonly fields: Readonly<Record<string, DBFieldAttribute>>;
  readonly indexes: readonly Index[];
  readonly schema: Schema;
  /** For the records that are older than a field. */
  readonly defaults: Fields;
  /** The references from this model, and those to it. */
  readonly parents: readonly Reference[];
  readonly children: readonly Reference[];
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
  const tables = getAuthTables(options);
  const links = referencesOf(tables);
  for (const [model, { fields, indexes = [] }] of Object.entries(tables)) {
    const all: Index[] = indexes.map((each) => ({ fields: each.fields, isUnique: !!each.unique }));
    for (const [field, { unique = false, index, references }] of Object.entries(fields)) {
      if (references?.onDelete === 'set default') {
        const text = "rxraft has no onDelete 'set default': give 'set null' or 'cascade'";
        throw new ConfigError(`${model}.${field}`, text);
      }
      const isIndexed = unique || index || references !== undefined || searched[model] === field;
      if (isIndexed && field !== 'id') all.push({ fields: [field], isUnique: unique });
    }
    // Of two indexes on the same fields, the table keeps the last.
    all.sort((a, b) => +a.isUnique - +b.isUnique);
    models[model] = {
      fields,
      indexes: all,
      schema: schemaOf(fields, core[model]?.fields),
      defaults: defaultsOf(fields, core[model]?.fields),
      parents: links.filter((link) => link.model === model),
      children: links.filter((link) => link.parent === model),
    };
  }
  return models;
}

/** Leaves out references to tables or fields that the login does not have. */
function referencesOf(tables: Record<string, Pick<Model, 'fields'>>): Reference[] {
  return Object.entries(tables).flatMap(([model, { fields }]) =>
    Object.entries(fields).flatMap(([field, { references }]) => {
      if (references === undefined) return [];
      const { model: parent, field: parentField, onDelete = 'cascade' } = references;
      const known = tables[parent]?.fields;
      if (known === undefined || (parentField !== 'id' && !(parentField in known))) return [];
      return [{ model, field, parent, parentField, onDelete }];
    }),
  );
}

/** Functions have no value that all nodes agree on, and records can't share a unique value. */
function defaultsOf(fields: Model['fields'], core: Model['fields'] = {}): Fields {
  const defaults: Record<string, unknown> = {};
  for (const [field, { defaultValue = null, unique, required }] of Object.entries(fields)) {
    const isAlwaysStored = required && core[field]?.required;
    if (isAlwaysStored || unique || defaultValue === null || !isStorable(defaultValue)) continue;
    defaults[field] = defaultValue;
  }
  return defaults;
}

function isStorable(value: unknown): boolean {
  try {
    return typeof value !== 'function' && plainValues.encode(value).length > 0;
  } catch {
    return false;
  }
}

/** Adds the defaults of the fields that a stored record lacks. */
export function withDefaults(model: Model | undefined, stored: Row): Row {
  let row = stored;
  for (const [field, value] of Object.entries(model?.defaults ?? {})) {
    if (row[field] === undefined) row = { ...row, [field]: copyOf(value) };
  }
  return row;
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
  for (const [model, { schema, indexes, defaults }] of Object.entries(models)) {
    const owners = new Map(indexes.map(({ fields }) => [indexName(fields), fields]));
    const named = indexes.map(({ fields, isUnique }) => {
      const ownsName = isEqual(owners.get(indexName(fields)), fields);
      const name = ownsName ? indexName(fields) : distinctName(fields);
      return [name, isUnique ? { unique: fields } : fields] as const;
    });
    tables[`auth.${model}`] = {
      schema,
      indexes: Object.fromEntries(named),
      defaults,
      migrations: {},
      // Any field of a plugin may be a secret, and editing an e-mail address takes the account.
      secret: true,
      ...ofLibrary,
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
  const select: unknown =
    Reflect.get(table, distinctName(fields)) ?? Reflect.get(table, indexName(fields));
  return (select as Select)(...values);
}

/** For an index whose usual name a later one has, as with `['a', 'b']` and `['aAndB']`. */
function distinctName(fields: readonly string[]): string {
  const digest = createHash('sha256').update(JSON.stringify(fields)).digest('hex');
  return `${indexName(fields).slice(0, 51)}_${digest.slice(0, 12)}`;
}

function indexName(fields: readonly string[]): string {
  const words = fields.map((field) => field.charAt(0).toUpperCase() + field.slice(1));
  return `by${words.join('And')}`.replace(/\W/g, '_').slice(0, 64);
}
