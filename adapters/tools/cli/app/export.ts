/** What `export` does with an app: it writes the records of one revision as JSON Lines. */
import { adminCodes } from '../../../data/app/admin/internal.js';
import { timersTable } from '../../../data/app/internal.js';
import { AppError } from '../../../data/app/index.js';
import { isStandardOutput } from '../../../node/server/internal.js';
import { writeExport } from '../export/export-output.js';
import { InputError } from '../shell/input.js';
import type { PastFlags } from '../past/flags.js';
import { printNote } from '../past/flags.js';
import { isFileName, requireOutside } from '../past/output-path.js';
import { SecretFilter } from '../export/secret-tables.js';
import type { SelectionFlags } from '../export/selection.js';
import { prefixesOf, selectionOf } from '../export/selection.js';
import type { RecordReader } from './reader.js';
import { faultLine, lineOf, recordCount, triggeredLineOf } from './text.js';

const maxNamedFaults = 20;

export async function exportRecords(
  records: RecordReader,
  words: readonly [string, string | undefined],
  flags: PastFlags & SelectionFlags,
): Promise<void> {
  const { selection, file } = await selectionOf(words, flags, (word) => isTable(records, word));
  await requireOutside(file, flags.from);
  const secrets = await SecretFilter.of(prefixesOf(selection), flags, () => records.secretTables());
  const hasOneTable = prefixesOf(selection).length === 1 && prefixesOf(selection)[0]?.includes('/');
  const watched = new Set(hasOneTable ? [] : await records.tablesWithTriggers());
  const seen = { done: 0, total: 0, revision: 0, faults: 0 };
  const named: string[] = [];
  async function* pieces(): AsyncGenerator<string> {
    for await (const { rows: all, total, revision } of records.export(selection)) {
      const rows = all.filter(({ table }) => secrets.allows(table));
      yield rows.map((row) => (watched.has(row.table) ? triggeredLineOf : lineOf)(row)).join('');
      const bad = rows.filter(({ fault }) => fault !== null);
      named.push(...bad.slice(0, maxNamedFaults - named.length).map(faultLine));
      seen.faults += bad.length;
      Object.assign(seen, { done: seen.done + rows.length, total, revision });
    }
  }
  const progress = (): string =>
    `${seen.done.toLocaleString('en-US')} of ${recordCount(seen.total)}`;
  await writeExport(pieces(), file, progress).catch((error: unknown) => {
    const { cause } = error as Error;
    if (!(cause instanceof AppError) || cause.code !== adminCodes.missing) throw error;
    const hint = file === '-' && flags.tables === undefined ? '. Write a file as ./NAME' : '';
    throw new InputError(cause.message + hint, { cause });
  });
  const target = isStandardOutput(file) ? '' : ` to ${file}`;
  const scope = selection === '' && !secrets.hasLeftOut ? ' of all tables' : '';
  process.stderr.write(
    `Exported ${recordCount(seen.done)}${scope} at revision ${seen.revision}${target}.\n`,
  );
  secrets.report();
  if (seen.done > 0 && prefixesOf(selection).some((each) => each.startsWith(`${timersTable}/`))) {
    printNote('An import would refuse timers: schedule them with a command of your app.');
  }
  if (seen.faults === 0) return;
  const rest = seen.faults > named.length ? '…\n' : '';
  process.stderr.write(
    `An import would refuse ${recordCount(seen.faults)}:\n${named.join('')}${rest}`,
  );
}

/** A file must be written as one, so that a misspelt table is refused. */
async function isTable(records: RecordReader, word: string): Promise<boolean> {
  return !isFileName(word) || (await records.tables()).some(({ name }) => name === word);
}
