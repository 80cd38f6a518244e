/** Tables, and what commands and queries can do with them. */
import type { Page, PageRequest } from '../wire/page.js';
import type { InputOf, OutputOf, Schema } from './schema.js';

/** In this order. Texts are ordered by their code points. */
export type IndexValue = null | undefined | boolean | number | Date | string;

/** Goes field by field: for a loose schema, `keyof Row` alone is just `string`. */
type FieldOf<Row> = string &
  keyof { [Field in keyof Row as Row[Field] extends IndexValue ? Field : never]: unknown };

type IndexList = readonly IndexValue[] | null | undefined;

type ListOf<Row> = string &
  keyof { [Field in keyof Row as Row[Field] extends IndexList ? Field : never]: unknown };

type IndexOf<Row> = IndexDefinition<FieldOf<Row> | { readonly each: ListOf<Row> }>;

type DeclaredOf<Row> = {
  [Field in keyof Row as string extends Field ? never : Field]: Row[Field];
};

type DefaultsOf<S extends Schema, Fields extends PropertyKey> = {
  readonly [Field in Fields]: Exclude<OutputOf<S>[Field & keyof OutputOf<S>], undefined>;
};

/** A field that has a default is never missing. */
type WithDefaults<Row, Fields> = Row & {
  [Field in Fields & keyof Row]: Exclude<Row[Field], undefined>;
};

/**
 * In a unique index, records that lack one of its fields do not collide. One field may be
 * `{ each: 'tags' }`: a record then has an entry for each element of that list, up to 1,000. If
 * several elements match, a selection has the record once, at the place of the lowest one.
 *
 * If you add a unique index to a table that already has duplicates, those records stay, and
 * `rxraft status` counts them. A migration of that table fails if its results still collide.
 * While a node fills a new unique index, the writes that give it a new value wait, and so do the
 * migrations of its table.
 */
export type IndexDefinition<Field = string> =
  readonly Field[] | { readonly unique: readonly Field[] };

/** What `migration` returns, or a plain function, which has the rules of `migration(change)`. */
export type Migration = (old: never, key: string) => unknown;

export interface TableDefinition<
  S extends Schema = Schema,
  Indexes = Readonly<Record<string, IndexDefinition>>,
  Defaults = object,
> {
  readonly schema: S;
  /**
   * The indexes by their names. Each lists fields that are strings, numbers, booleans or dates, and
   * becomes a method of the table. An index named `patch` or `page` hides that method.
   *
   * A new index needs no migration. A node with its tables in memory builds all indexes at each
   * start. A node with `onDisk` fills a new index in the background, and only the queries and
   * commands that use that index wait. So if a deploy waits for each node's `/readyz`, no command
   * waits for the index.
   */
  readonly indexes: Indexes;
  /**
   * Reads and indexes see these values for records that lack the field. They also see the top-level
   * defaults of a schema of zod or valibot, unless those are functions. The read of a record that
   * lacks any other required field throws a TypeError.
   */
  readonly defaults?: Defaults;
  /** Each runs once for all records, in this order. Add new ones at the end, and keep all names. */
  readonly migrations: Readonly<Record<string, Migration>>;
  /**
   * On the node's own port, only the role `admin` reads or writes the table, and reads are audited.
   * The app's queries and commands use it like any other.
   *
   *     apiKeys: table(ApiKey, { secret: true })
   */
  readonly secret?: boolean;
}

type TableOptions<S extends Schema, Indexes, Defaults = never> = Partial<
  Omit<TableDefinition<S, Indexes, Defaults>, 'schema'>
>;

export type TableDefinitions = Readonly<Record<string, TableDefinition<Schema, object>>>;

/**
 * Declares a table, which holds records under string keys. The schema checks each record that is
 * written. Records are plain data, and may contain a `Date`.
 *
 * @example
 * ```ts
 * import { table } from 'rxraft/app';
 * import { z } from 'zod';
 *
 * const Seat = z.object({ owner: z.string(), since: z.number(), ticket: z.string().optional() });
 *
 * // A query then reads db.seats.byOwner('ann').values(), or db.seats.byTicket('T7').first().
 * export const seats = table(Seat, {
 *   indexes: { byOwner: ['owner', 'since'], byTicket: { unique: ['ticket'] } },
 * });
 * ```
 */
export function table<
  S extends Schema,
  const Indexes extends { [Name in keyof Indexes]: IndexOf<OutputOf<S>> } = object,
>(schema: S, options?: TableOptions<S, Indexes>): TableDefinition<S, Indexes>;
/** Declares a table with `defaults`. The types of reads then include the fields that have one. */
export function table<
  S extends Schema,
  const Indexes extends { [Name in keyof Indexes]: IndexOf<OutputOf<S>> } = object,
  Defaulted extends keyof DeclaredOf<OutputOf<S>> = never,
>(
  schema: S,
  options: TableOptions<S, Indexes, DefaultsOf<S, Defaulted>>,
): TableDefinition<Schema<InputOf<S>, WithDefaults<OutputOf<S>, Defaulted>>, Indexes>;
export function table(schema: Schema, options: object = {}): TableDefinition {
  return { indexes: {}, migrations: {}, ...options, schema };
}

export interface Bounds<Value> {
  readonly gt?: Value | undefined;
  readonly gte?: Value | undefined;
  readonly lt?: Value | undefined;
  readonly lte?: Value | undefined;
  readonly prefix?: (Value & string) | undefined;
  /**
   * Allows a bound that limits nothing, as for an optional filter. Without it, `range` throws for a
   * bound that is undefined or null, and for an empty `prefix` or `gte`.
   */
  readonly all?: true;
}

/** Records in the order of an index, and then of their keys. Each read returns new objects. */
export interface Selection<Row, Next = string> {
  /**
   * Limits the first field of the index that the selection has no value for, or else the key. With
   * an index on `owner` and `since`, `byOwner('ann').range({ gte: 5 })` limits `since`.
   */
  range(bounds: Bounds<Next>): Selection<Row, Next>;
  /** Begins at the end. */
  reverse(): Selection<Row, Next>;
  /**
   * Continues after this entry, so that you can work through a table in batches. Only an index
   * needs `record`, with those fields of the index that the selection has no value for.
   *
   * For a live list, use `page` instead: two live queries with `after` and `take` lose the records
   * that move from one query's part of the list to the other's.
   */
  after(key: string, record?: Partial<Row>): Selection<Row, Next>;
  /** Stops after this many records. Call it after `range`, `reverse` and `after`. */
  take(count: number): Selection<Row, Next>;
  keys(): string[];
  values(): Row[];
  entries(): [key: string, record: Row][];
  /** The entries that the `page` of a query's context asks for. */
  page(request: PageRequest): Page<[key: string, record: Row]>;
  first(): Row | undefined;
  count(): number;
}

type ValueOf<Row, Field> = Field extends { readonly each: infer List }
  ? NonNullable<Extract<Row[List & keyof Row], readonly unknown[]>[number]>
  : Row[Field & keyof Row];

type Values<Row, Fields> = { -readonly [At in keyof Fields]: ValueOf<Row, Fields[At]> };

/** Selects the records that have these values in the first fields of the index. */
type Index<Row, All, Next = string> = All extends unknown[]
  ? ((...values: All) => Selection<Row, Next>) &
      (All extends [...infer First, infer Last] ? Index<Row, First, Last> : unknown)
  : never;

type FieldsOf<Definition> = Definition extends { readonly unique: infer Fields }
  ? Fields
  : Definition;

export type TableReader<Row, Indexes> = Selection<Row> & {
  get(key: string): Row | undefined;
} & { readonly [Name in keyof Indexes]: Index<Row, Values<Row, FieldsOf<Indexes[Name]>>> };

type ChangesOf<Row> = unknown extends Row
  ? object
  : Partial<Exclude<Extract<Row, object>, readonly unknown[] | Date | Uint8Array>>;

export interface TableWriter<Row> {
  /**
   * Adds the record, or replaces it as a whole. Throws a Refused with the code `duplicate` if
   * another record has the same values in a unique index.
   *
   * It stores the output of the table's schema, and throws a TypeError if that schema would change
   * its own output. So a table's schema can trim a text, but it can't turn euros into cents.
   */
  set(key: string, record: Row): void;
  /** Deletes the record. Returns false if there is no such record. */
  delete(key: string): boolean;
  /**
   * Changes these top-level fields, and keeps the others. Throws a Refused with
   * the code `missing` if there is no such record, or `duplicate` as `set` does.
   *
   *     db.seats.patch('A1', { isPaid: true, heldUntil: undefined });
   *
   * - `undefined` removes an optional field. A value for a field that the schema lacks is an error.
   * - The schema checks the whole record, and may fill in or compute other fields.
   * - A field that the schema kept before the patch, and drops after it, is removed. If only the
   *   option `link` of a union has a `token`, `patch(id, { access: 'private' })` removes the token.
   *   A strict schema refuses that patch, unless the patch also has `token: undefined`.
   */
  patch(key: string, changes: ChangesOf<Row>): void;
}

export type RowOf<Table extends TableDefinitions[string]> = OutputOf<Table['schema']>;

export type ReadOnlyDatabase<Tables extends TableDefinitions> = {
  readonly [Name in keyof Tables]: TableReader<RowOf<Tables[Name]>, Tables[Name]['indexes']>;
};

/** The `db` that a command gets. An index with the name `patch` hides that method. */
export type Database<Tables extends TableDefinitions> = ReadOnlyDatabase<Tables> & {
  readonly [Name in keyof Tables]: Tables[Name]['indexes'] extends { readonly patch: unknown }
    ? Omit<TableWriter<InputOf<Tables[Name]['schema']>>, 'patch'>
    : TableWriter<InputOf<Tables[Name]['schema']>>;
};
