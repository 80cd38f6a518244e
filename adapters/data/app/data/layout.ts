/**
 * Where an app has its data in the store. A record is MessagePack at `TABLE/KEY`. The keys of
 * rxraft begin with `$`. Each node derives the entries of indexes: `#NUMBER/`, values, and the key.
 */
import { isDate } from '../../../codec/internal.js';
import { ConfigError } from '../../../../lib/index.js';
import { textCodec } from '../../../codec/index.js';
import { errorMessage } from '../../../errors.js';
import type { Key } from '../../store/internal.js';
import { numberBytes, numberKey, toBytes, toKey } from '../../store/internal.js';
import { jsonSchemaOf } from '../model/json-schema.js';
import { requireName, requireSchema } from '../model/procedures.js';
import type { GapFinder } from '../model/required-fields.js';
import { gapFinderOf } from '../model/required-fields.js';
import { constantDefaults } from '../model/schema-defaults.js';
import type { Schema } from '../model/schema.js';
import { parse } from '../model/schema.js';
import type { IndexDefinition, Migration, TableDefinitions } from '../model/table.js';
import { plainValues } from '../model/users.js';
import type { Reader } from './reader.js';
import { copyOf, fieldOf, hasFields, isSameRow } from './rows.js';

/** Begin a new internal name with `$`, because no name of an app can. */
export const ownKeys = {
  /** The id of the last transaction. */
  chain: '$chain',
  /** The user whose connections were ended last. */
  disconnect: '$disconnect',
  /** The term of the leader, while it has announced slow work. */
  longPatience: '$announced',
  shortPatience: '$queries',
  /** The last terms whose leaders have stopped or handed over in good order. */
  orderlyEnds: '$orderly',
  /** For each command or timer: the leaders that were lost during it. */
  attempts: '$attempts/',
  /** The commands and timers that are under way, and whose attempts are counted. */
  running: '$attempts/$running',
  /** For each running task with a key: when its attempt is over at the latest. */
  turns: '$turns/',
  /** The revisions by which outcomes expire. */
  ages: '$ages',
  /** For each running node with records of presence: the tables that have them. */
  holders: '$holders/',
  /** Present from `rxraft hold` or a restore until `rxraft resume`. */
  hold: '$hold',
  /** The secret with which the cursors of pages are encrypted. */
  cursors: '$cursors',
  /** The names of the secret tables. */
  secrets: '$secrets',
  /** The triggers that have begun. */
  triggers: '$triggers',
  /** The cursor of each open pass of a trigger. */
  passes: '$passes/',
  requests: '$requests/',
  migrations: '$migrations/',
};

export const timersTable = '$timers';

export interface IndexLayout {
  readonly name: string;
  /** Do not keep it: on disk, it changes when the node opens its file. */
  prefix: Key;
  readonly fields: readonly string[];
  /** The one of them that has an entry for each of its elements. */
  readonly list?: string | undefined;
  readonly isUnique: boolean;
}

/** The key of a `DeleteHook` in the definition of a table. It is not public. */
export const beforeDelete: unique symbol = Symbol.for('rxraft.beforeDelete');

const libraryMark = Symbol.for('rxraft.ofLibrary');

/**
 * Marks the definition of a table that rxraft makes. No program can list migrations for it, so it
 * ignores those of an earlier table of its name, such as the one that has dropped it.
 */
export const ofLibrary: object = { [libraryMark]: true };

/**
 * Runs in the transaction that deletes a record. Each run of a command has one `db`.
 * False: the record stays for now, and the hook has set a timer that deletes it.
 */
export type DeleteHook = (reader: Reader, db: object, key: string) => boolean;

export interface TableLayout {
  readonly name: string;
  readonly prefix: Key;
  readonly schema: Schema | null;
  readonly indexes: readonly IndexLayout[];
  /** Those of the schema, and of the table's option, which wins. */
  readonly defaults: readonly (readonly [field: string, value: unknown])[];
  /** The tables of rxraft have none, because no program could repair their records. */
  readonly findGaps?: GapFinder | null;
  readonly migrations: readonly (readonly [name: string, migrate: Migration])[];
  readonly beforeDelete?: DeleteHook | undefined;
  readonly ignoresMigrations?: boolean;
  /** The records after the one that is written still have their old values. */
  readonly isMigrating?: boolean;
  /** Only for writes that are never committed, such as those of a rehearsal. */
  readonly skipsTriggers?: boolean;
}

/** `page` and `patch` are not reserved: an index of such a name hides the method. */
const methods = 'get set delete range reverse after take keys values entries first count'.split(
  ' ',
);

/** Throws a ConfigError. */
export function layoutOf(tables: TableDefinitions): ReadonlyMap<string, TableLayout> {
  let indexCount = 0;
  const indexOf = ([name, definition]: [string, IndexDefinition]): IndexLayout => {
    const isUnique = !Array.isArray(definition);
    const fields: unknown = isUnique
      ? (definition as { unique?: unknown } | null)?.unique
      : definition;
    if (methods.includes(name)) throw new ConfigError(name, 'tables have a method of this name');
    if (!Array.isArray(fields) || fields.length === 0) {
      throw new ConfigError(name, "an index is ['field', …] or { unique: ['field', …] }");
    }
    return { name, prefix: indexPrefix((indexCount += 1)), isUnique, ...fieldsOf(name, fields) };
  };
  for (const [name, { schema, migrations, indexes, secret, ...rest }] of Object.entries(tables)) {
    requireSchema(`table(${name})`, schema);
    // A name that is a number would not keep its place in the object.
    for (const each of [name, ...Object.keys({ ...migrations, ...indexes })]) requireName(each);
    const other = Object.keys(rest).find((option) => option !== 'defaults');
    if (other !== undefined) {
      throw new ConfigError(other, 'a table has indexes, defaults, migrations and secret');
    }
    if (secret !== undefined && typeof secret !== 'boolean') {
      throw new ConfigError(`secret of ${name}`, 'give true or false');
    }
  }
  const timers = { schema: null, indexes: { byTime: ['queue', 'at', 'order'] }, migrations: {} };
  const all = [...Object.entries(tables), [timersTable, timers] as const];
  return new Map(
    all.map(([name, { schema, indexes, migrations }]) => [
      name,
      {
        name,
        schema,
        prefix: `${name}/`,
        migrations: Object.entries<Migration>(migrations),
        indexes: Object.entries(indexes).map(indexOf),
        defaults: [
          ...new Map([...schemaDefaults(schema), ...defaultsOf(name, tables[name]?.defaults)]),
        ],
        findGaps:
          schema === null || libraryMark in (tables[name] ?? {})
            ? null
            : gapFinderOf(jsonSchemaOf(schema, 'output')),
        beforeDelete: Reflect.get(tables[name] ?? {}, beforeDelete) as DeleteHook | undefined,
        ignoresMigrations: libraryMark in (tables[name] ?? {}),
      },
    ]),
  );
}

function fieldsOf(index: string, given: readonly unknown[]): Pick<IndexLayout, 'fields' | 'list'> {
  const fields = given.map((field) => String(hasFields(field) ? fieldOf(field, 'each') : field));
  const lists = given.filter(hasFields);
  if (lists.length === 0) return { fields };
  const list = fieldOf(lists[0], 'each');
  if (lists.length === 1 && typeof list === 'string') return { fields, list };
  throw new ConfigError(index, "an index has at most one list, written as { each: 'field' }");
}

function defaultsOf(table: string, given: unknown = {}): TableLayout['defaults'] {
  try {
    const copy = plainValues.decode(plainValues.encode(given));
    if (hasFields(copy)) return Object.entries(copy);
  } catch (error) {
    throw new ConfigError(`defaults of ${table}`, `${errorMessage(error)}. Give plain values`);
  }
  throw new ConfigError(`defaults of ${table}`, 'give an object, such as { cents: 2500 }');
}

/** Leaves out a default that can't be stored, or that its own field would refuse or change. */
function schemaDefaults(schema: Schema | null): TableLayout['defaults'] {
  return (schema === null ? [] : constantDefaults(schema)).flatMap(([field, value, part]) => {
    try {
      const copy = plainValues.decode(plainValues.encode(value));
      const output = parse(part, copyOf(copy), (issue) => new TypeError(issue));
      return isSameRow(copy, output) ? [[field, copy] as const] : [];
    } catch {
      return [];
    }
  });
}

export function indexPrefix(number: number): Key {
  return `#${number}/`;
}

export function isIndexKey(key: Key): boolean {
  return key.startsWith('#');
}

const ascii = /^[ -~]*$/;
export const loneSurrogate = /(\p{Surrogate})/u;

/** UTF-8, in which a lone surrogate has the place of its code point. Throws a TypeError. */
export function keyOfText(text: unknown): Key {
  if (typeof text !== 'string') throw new TypeError(`a key must be a string, not ${typeof text}`);
  if (ascii.test(text)) return text;
  const parts = text.split(loneSurrogate).map((part, at) => {
    if (at % 2 === 0) return toKey(textCodec.encode(part));
    const unit = part.charCodeAt(0);
    return String.fromCharCode(0xed, 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f));
  });
  return parts.join('');
}

export function textOfKey(key: Key): string {
  return ascii.test(key) ? key : textCodec.decode(toBytes(key));
}

export const missingValue: Key = '\x01';

/** Keeps the order of values, and none begins with another. Other types count as missing. */
export function keyOfValue(value: unknown): Key {
  if (typeof value === 'string') return `${startOfText(value)}\0\x01`;
  if (typeof value === 'boolean') return value ? '\x03' : '\x02';
  const number = isDate(value) ? value.getTime() : value;
  if (typeof number !== 'number' || Number.isNaN(number)) return missingValue;
  const size = numberKey(Math.abs(number));
  return number >= 0 ? `\x05${size}` : `\x04${toKey(toBytes(size).map((byte) => ~byte))}`;
}

/** `values`: results of `keyOfValue`, one after the other. */
export function hasMissingValue(values: Key): boolean {
  for (let at = 0; at < values.length; at += 1) {
    const kind = values[at];
    if (kind === missingValue) return true;
    if (kind === '\x06') at = values.indexOf('\0\x01', at) + 1;
    else if (kind === '\x04' || kind === '\x05') at += numberBytes;
  }
  return false;
}

export function startOfText(text: string): Key {
  const key = keyOfText(text);
  return `\x06${key.includes('\0') ? key.replaceAll('\0', '\0\xff') : key}`;
}

/** Each command writes such keys, and no query reads them. */
export function isBookkeeping(key: Key): boolean {
  return key === ownKeys.chain || key.startsWith(ownKeys.requests);
}
