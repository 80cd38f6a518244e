/** What `export --sqlite` does with the tables of an app, and with the keys of a store. */
import type { DatabaseSync } from 'node:sqlite';
import { fromTagged } from '../../../data/app/admin/internal.js';
import { timersTable } from '../../../data/app/internal.js';
import { errorMessage } from '../../../errors.js';
import type { RecordReader } from '../app/reader.js';
import { recordCount } from '../app/text.js';
import { UsageError } from '../shell/input.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import { printNote } from '../past/flags.js';
import { requireOutside } from '../past/output-path.js';
import type { ReaderFlags } from '../past/readers.js';
import { withReader } from '../past/readers.js';
import { withProgress } from '../shell/progress.js';
import { SecretFilter } from '../export/secret-tables.js';
import type { Selection, SelectionFlags } from '../export/selection.js';
import { noTables, prefixesOf } from '../export/selection.js';
import type { KeyReader } from '../keys/store.js';
import { jsonKey, keyCount } from '../keys/store.js';
import type { Cell } from './database.js';
import { createDatabase, requireNewDatabase } from './database.js';
import { cellOf, Tables } from './tables.js';

export async function exportSqlite(
  file: string,
  [table, ...rest]: readonly string[],
  flags: ReaderFlags & SelectionFlags,
): Promise<void> {
  if (rest.length > 0 || (table !== undefined && (flags.prefix ?? flags.tables) !== undefined)) {
    throw new UsageError('with --sqlite, give at most one table, or --prefix, or --tables A,B');
  }
  requireNewDatabase(file);
  await requireOutside(file, flags.from);
  const prefix = table?.replace(/\/?$/, '/') ?? flags.prefix ?? '';
  await withReader(flags, {
    app: async (records) => {
      const selection = flags.tables ?? prefix;
      const secrets = await SecretFilter.of(prefixesOf(selection), flags, () =>
        records.secretTables(),
      );
      await save(file, secrets, (database) => copyRecords(records, selection, database, secrets));
    },
    store: async (store, secretTables) => {
      if ((table ?? flags.tables) !== undefined) throw new UsageError(noTables);
      const secrets = await SecretFilter.of([prefix], flags, secretTables);
      const start = jsonKey(prefix, flags);
      await save(file, secrets, (database) => copyKeys(store, start, database, secrets));
    },
  });
}

/** After each page, `copy` yields what it has written so far, such as `500 keys`. */
async function save(
  file: string,
  secrets: SecretFilter,
  copy: (database: DatabaseSync) => AsyncIterable<string>,
): Promise<void> {
  let written = 'nothing';
  const created = createDatabase(file, async (database) => {
    for await (const text of copy(database)) written = text;
  });
  try {
    await withProgress(created, () => `Exporting: ${written} so far`, process.stderr.isTTY);
  } catch (cause) {
    throw new Error(`the export to ${file} has failed: ${errorMessage(cause)}`, { cause });
  }
  printNote(`Exported ${written} to ${file}.`);
  secrets.report();
}

async function* copyRecords(
  records: RecordReader,
  selection: Selection,
  database: DatabaseSync,
  secrets: SecretFilter,
): AsyncGenerator<string> {
  const tables = new Tables(database, printNote);
  // Creates the empty tables, too.
  for (const { name } of await records.tables()) {
    // An export has the timers only if it names them.
    const isSelected = (prefix: string): boolean =>
      prefix.startsWith(`${name}/`) || (name !== timersTable && `${name}/`.startsWith(prefix));
    if (prefixesOf(selection).some(isSelected) && secrets.allows(name)) tables.table(name);
  }
  let done = 0;
  for await (const { rows, revision } of records.export(selection)) {
    for (const { table, key, record } of rows) {
      if (!secrets.allows(table)) continue;
      tables.table(table).insert(key, fromTagged(JSON.parse(record)));
      done += 1;
    }
    yield `${recordCount(done)} at revision ${revision}`;
  }
}

async function* copyKeys(
  store: KeyReader,
  prefix: JsonBytes,
  database: DatabaseSync,
  secrets: SecretFilter,
): AsyncGenerator<string> {
  database.exec('create table keys (key text primary key, value, revision integer, expiresAt)');
  const insert = database.prepare('insert into keys values (?, ?, ?, ?)');
  let done = 0;
  for await (const entries of store.scan(prefix)) {
    for (const { key, value, revision, expiresAt } of entries) {
      if (!secrets.allowsKey(key)) continue;
      insert.run(textOrBlob(key), textOrBlob(value), revision, timeCell(expiresAt));
      done += 1;
    }
    yield keyCount(done);
  }
}

function textOrBlob(bytes: JsonBytes): Cell {
  return typeof bytes === 'string' ? bytes : jsonBytes.encode(bytes);
}

/** A time beyond the range of `Date` stays a number. */
function timeCell(time: number | undefined): Cell {
  const date = new Date(time ?? NaN);
  return cellOf(Number.isNaN(date.getTime()) ? time : date);
}
