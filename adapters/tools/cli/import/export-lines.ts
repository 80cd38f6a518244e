/** Reads the lines that `export` writes for an app. */
import * as v from 'valibot';
import { fromTagged, requireRoom } from '../../../data/app/admin/internal.js';
import { maxValueBytes } from '../../../data/store/internal.js';
import { readJson } from '../app/text.js';
import { InputError } from '../shell/input.js';
import { readLines } from '../shell/lines.js';
import type { FileRow, KeyedRecord } from './file-row.js';
import type { Position } from './position.js';

export interface ExportedRecord extends KeyedRecord {
  /** The last migration that the record has passed. */
  readonly migrated?: string | undefined;
  /** Where the record comes from, the triggers of its table have run for it. */
  readonly triggered?: boolean | null | undefined;
}

const form =
  'write one object per line, with "table", "key" and "record". For plain rows, use ' +
  'rxraft import TABLE FILE --key COLUMN';
const text = v.string('give a text in quotes');
const lineSchema = v.strictObject(
  {
    table: v.optional(text),
    key: text,
    record: v.unknown(),
    // jq writes null for a field that is missing.
    migrated: v.nullish(text),
    triggered: v.nullish(v.boolean('give true or false')),
    // `export --deleted` writes it.
    deletedAt: v.optional(v.number(form)),
  },
  form,
);

/** Has room for the largest record with the longest key. */
const maxLineBytes = maxValueBytes + (128 << 10);

/** `table`: that of all lines. The position is that of the line that was yielded last. */
export async function* exportLines(
  input: AsyncIterable<Buffer>,
  table: string | undefined,
  position: Position,
): AsyncGenerator<FileRow> {
  for await (const line of readLines(input)) {
    const read = (): ExportedRecord => exportedOf(line.text(), table);
    if (!line.isBlank) yield { read, bytes: () => line.bytes() };
    position.lastLine = position.line += 1;
  }
}

function exportedOf(line: string, given: string | undefined): ExportedRecord {
  const { success, output, issues } = v.safeParse(lineSchema, jsonOf(line));
  if (!success) {
    const field = v.getDotPath(issues[0])?.slice(0, 40);
    throw new InputError(field === undefined ? form : `"${field}": ${issues[0].message}`);
  }
  const table = given ?? output.table;
  if (table === undefined) throw new InputError('it has no "table": use rxraft import TABLE FILE');
  if (table !== (output.table ?? table)) {
    throw new InputError(`its "table" is not ${table}: change it, or use rxraft import FILE`);
  }
  const { record, migrated } = output;
  return { ...output, table, record: fromTagged(record), migrated: migrated ?? undefined };
}

function jsonOf(line: string): unknown {
  if (!line.startsWith('{')) throw new InputError(form);
  requireRoom(line, 'a record with its key', maxLineBytes);
  try {
    return readJson(line);
  } catch (cause) {
    throw cause instanceof SyntaxError ? new InputError(`${cause.message}: ${form}`) : cause;
  }
}
