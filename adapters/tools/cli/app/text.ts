/** Records and refusals, as people type and read them. */
import {
  adminCodes,
  fromTagged,
  keepUnknownHint,
  recordText,
  requireExactIntegers,
  tagExamples,
} from '../../../data/app/admin/internal.js';
import type { Row } from '../../../data/app/admin/internal.js';
import type { ErrorFields } from '../../../data/app/internal.js';
import { codes } from '../../../data/app/internal.js';
import { counted, stripControlChars, toText } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import { parseJson } from '../../../data/key-value/server/internal.js';
import { TooLarge } from '../../../data/key-value/internal.js';
import { InputError, UsageError } from '../shell/input.js';

export type Place = Pick<Row, 'table' | 'key'>;

/** Also reads the quoted form of `pathOf`. Throws a UsageError or an InputError. */
export function placeOf(text: string): Place {
  const path = text.startsWith('"') ? (JSON.parse(recordOf(text, 'the key')) as string) : text;
  const at = path.indexOf('/');
  if (at > 0) return { table: path.slice(0, at), key: path.slice(at + 1) };
  throw new UsageError('this is an app: name a record as TABLE/KEY. See rxraft tables, and list');
}

export function pathOf({ table, key }: Place): string {
  return toText(`${table}/${key}`);
}

export function recordCount(count: number): string {
  return counted(count, 'record');
}

/** The end of the summary of `import --missing`. */
export function leftCount(count: number): string {
  return `, and left ${count.toLocaleString('en-US')} that existed`;
}

/** Like `parseJson`, without its limit of items. Throws a SyntaxError or an AppError. */
export function readJson(text: string): unknown {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    try {
      json = parseJson(text);
    } catch (second) {
      throw second instanceof TooLarge ? error : second;
    }
  }
  requireExactIntegers(text);
  return json;
}

/** The text that a node takes. Throws an InputError. */
export function recordOf(text: string, name: string): string {
  try {
    return recordText(fromTagged(readJson(text)));
  } catch (cause) {
    const fault = cause instanceof SyntaxError ? 'is not JSON' : 'is invalid';
    throw new InputError(`${name} ${fault}: ${errorMessage(cause)}`, { cause });
  }
}

/** One line, with what to type instead. */
export function refusalOf({ code, message }: Pick<ErrorFields, 'code' | 'message'>): string {
  const text = stripControlChars(message);
  if (code === adminCodes.unknownField) return text + keepUnknownHint;
  if (code === codes.unauthenticated) return `${text}: give one as in --as '{"id":"ann"}'`;
  if (code === codes.invalid && /(expected|must be a) date/i.test(text)) {
    return `${text}. Write a date as ${tagExamples.$date}`;
  }
  return code.startsWith('rxraft/') || code === message ? text : `${text} (${toText(code)})`;
}

export function faultLine(row: Row): string {
  return `${pathOf(row)}: ${stripControlChars(row.fault ?? '')}\n`;
}

type LineFields = Place & Pick<Row, 'record' | 'migrated'>;

/** A line of an export. */
export function lineOf(row: LineFields): string {
  return `{${fieldsOf(row)}}\n`;
}

/** For a table with triggers in an export of several tables, whose totals include the record. */
export function triggeredLineOf(row: LineFields): string {
  return `{${fieldsOf(row)},"triggered":true}\n`;
}

export function deletedLineOf(row: LineFields, revision: number): string {
  return `{${fieldsOf(row)},"deletedAt":${revision}}\n`;
}

/** With its comma. The lines of a table without migrations lack it. */
export function migratedField(migrated: string | undefined): string {
  return migrated === undefined ? '' : `,"migrated":${recordText(migrated)}`;
}

function fieldsOf({ table, key, record, migrated }: LineFields): string {
  const place = `"table":${recordText(table)},"key":${recordText(key)}`;
  return `${place},"record":${record}${migratedField(migrated)}`;
}
