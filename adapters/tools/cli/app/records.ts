/** What `get`, `put`, `delete` and `list` do with the records of an app. */
import { isDeepStrictEqual } from 'node:util';
import type { Edit, Edited, Row } from '../../../data/app/admin/internal.js';
import { adminCodes, parseRecord, recordText } from '../../../data/app/admin/internal.js';
import { textOf } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { InputError, UsageError } from '../shell/input.js';
import { writeOutput } from '../shell/output.js';
import { SecretFilter } from '../export/secret-tables.js';
import { AdminClient } from './admin-client.js';
import type { ReadFlags, RecordReader } from './reader.js';
import { liveRecords } from './reader.js';
import type { Place } from './text.js';
import { faultLine, lineOf, pathOf, placeOf, recordOf, refusalOf } from './text.js';

interface EditFlags extends ClientFlags {
  readonly if?: string;
  readonly ifAbsent?: true;
  readonly keepUnknown?: true;
  readonly ttl?: number;
}

export interface ListFlags extends ReadFlags {
  readonly limit?: number;
  readonly reverse?: true;
  readonly count?: true;
  readonly values?: true;
  readonly json?: true;
}

export async function getRecord(records: RecordReader, path: string): Promise<void> {
  const row = await rowAt(records, placeOf(path));
  await writeOutput(`${recordText(parseRecord(row.record), process.stdout.isTTY ? 2 : 0)}\n`);
  if (row.fault !== null) process.stderr.write(faultLine(row));
}

export async function setRecord(path: string, value: Uint8Array, flags: EditFlags): Promise<void> {
  if (flags.ttl !== undefined) throw new UsageError('--ttl: records do not expire: use a timer');
  const place = placeOf(path);
  const record = recordOf(textOf(value), 'the record');
  await applyEdit({ type: 'set', ...place, record, keepsUnknown: flags.keepUnknown }, flags);
}

export function deleteRecord(path: string, flags: EditFlags): Promise<void> {
  return applyEdit({ type: 'delete', ...placeOf(path) }, flags);
}

export async function applyEdit(edit: Edit<string>, flags: EditFlags): Promise<void> {
  const client = new AdminClient(flags);
  let ifRevision = flags.ifAbsent ? 0 : undefined;
  if (flags.if !== undefined) {
    const expected = parseRecord(recordOf(flags.if, '--if'));
    const { record, revision } = await rowAt(liveRecords(flags, client), edit);
    if (!isDeepStrictEqual(parseRecord(record), expected)) {
      throw new InputError(`${pathOf(edit)}: the record is different; nothing was changed`);
    }
    ifRevision = revision;
  }
  const send = (): Promise<Edited> =>
    client.ask({ type: 'edit', edits: [{ ...edit, ifRevision }] });
  let { error } = await send();
  if (error?.code === adminCodes.needsRevision) {
    ifRevision = (await rowAt(liveRecords(flags, client), edit)).revision;
    ({ error } = await send());
  }
  if (error) throw new InputError(`${pathOf(edit)}: ${refusalOf(error)}`);
}

export async function listRecords(
  records: RecordReader,
  prefix: string,
  flags: ListFlags,
): Promise<void> {
  const plain = (row: Row): string => `${pathOf(row)}${flags.values ? `\t${row.record}` : ''}\n`;
  const secrets = await SecretFilter.of([prefix], {}, () => records.secretTables());
  let after: string | undefined;
  for (let limit = flags.limit ?? Number.MAX_SAFE_INTEGER; limit > 0;) {
    const { rows, total } = await records.list(prefix, { after, limit, isReversed: flags.reverse });
    if (flags.count) {
      await writeOutput(`${total}\n`);
      return;
    }
    const last = rows.at(-1);
    if (!last) break;
    const allowed = rows.filter(({ table }) => secrets.allows(table));
    if (!(await writeOutput(allowed.map(flags.json ? lineOf : plain).join('')))) return;
    after = `${last.table}/${last.key}`;
    limit -= allowed.length;
  }
  secrets.report('To list one, give it as TABLE/.');
}

async function rowAt(records: RecordReader, place: Place): Promise<Row> {
  const row = await records.get(place);
  if (row === null) throw new InputError(`${pathOf(place)}: not found`);
  return row;
}
