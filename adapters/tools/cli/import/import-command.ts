/** The command `import`, for the records of an app and the keys of a store. */
import type { Command } from 'commander';
import { Option } from 'commander';
import { triggerModes } from '../../../data/app/internal.js';
import { isApp, keepUnknownHelp } from '../app/find-app.js';
import type { ImportFlags } from '../app/import.js';
import { keyCommand } from '../shell/client-commands.js';
import { form, Import } from './keys.js';
import { addRowFlags, pairsOf, rowFlagsOf } from './row-flags.js';
import { runImport } from './run.js';
import { UsageError } from '../shell/input.js';
import { withStore } from '../keys/store.js';

const help = `
The import replaces records and keys that exist, unless you give --missing.
Those that are not in the file stay.

For an app, a line has "table", "key" and "record".
If you name the table before the file, the lines need no "table":
  $ rxraft import cards cards.jsonl

With --key, the import reads plain rows, as JSON Lines, a JSON array or CSV.
Each value gets its type from the table's schema, or from --types:
  $ rxraft import cards cards.csv --key id --types due=ms
  $ rxraft import cards mongo.json --key _id --rename name=title --ignore __v
Options name the columns as the file does. A doubtful row is refused before it
is written, and the error names its line, its value and the remedy.

  text      any text, or a JSON number with all its digits
  number    -1234.5, 1e3 or, in CSV, 1.234,5 and (5.25) for -5.25. Also $5.00 or
            1,50 EUR, with one currency per column; for integers, give --types
  bigint    a whole number of any size
  boolean   true, t, yes, y, 1, WAHR, VRAI and their opposites, in any case
  date      2030-01-31, 31.01.2030 or 31 Jan 2030, with or without a time, or
            milliseconds of 12 or 13 digits. It keeps whole milliseconds.
            A day begins at midnight in UTC, or in --zone. A time that
            the clocks of --zone skip or repeat needs its own offset
  epoch-s, epoch-ms
            like date, but each number is Unix seconds, or milliseconds
  ms, iso   like date, but stored as milliseconds since 1970, or as ISO text
  bytes     \\x00ff, as Postgres writes it
  json      a text with JSON

The first 10,000 rows or 4 MiB must show what 04/03/2030 and 1,234 mean: by a
day above 12 in that column, or by a number such as 12,5 in any column.
Otherwise, give --dates or --decimal. Titles above a CSV header are skipped.
A year of two digits needs --years-from, and 26-01-31 also needs --dates.

JSON's null and the text of --null mean no value: the field gets null if it
allows that, and otherwise its default. "" is the empty text in a text field,
and elsewhere no value. With --null NULL, an empty cell is like "". Without,
it is no value, or the empty text in a field that needs a text.

To export the rows from another system:
  Postgres  COPY … CSV HEADER, or psql -At with row_to_json. COPY without CSV
            adds backslashes to texts
  MongoDB   mongoexport, relaxed or canonical
  SQLite    sqlite3 -json, because -csv keeps only 15 digits of a number
  pandas    to_json(orient='records') or to_csv(index=False)

The import stops at the first line that is refused. With --missing, it goes
on, and names such lines and those that differ from the stored record.
A line that differs leaves the exit code 0. Even with --missing, the import
stops if the cluster is full or silent, or if it can't find the next row. It
then exits with 1 and writes no --rest file, so repeat it.

A table with triggers needs --triggers, which says what they do:
  all     they run, as for any write: for new data
  writes  they write records, but schedule and cancel nothing: for lost records
  none    they do not run: for a copy that includes their results

In a table with migrations, a line must name the last one in "migrated", as an
export does. For other lines that have the new shape, give --migrated.

The import skips the records of a presence, whose pages are not connected.
`;

export function addImportCommand(program: Command): void {
  addRowFlags(keyCommand(program, 'import', 'Write the records or keys of a file.'))
    .argument('[file]', 'lines like {"key":"a","value":"1"}; - is standard input', '-')
    .option('--missing', 'leave existing keys and records as they are')
    .option('--rest <file>', 'with --missing: save the lines that are refused or differ')
    .option('--keep-unknown', keepUnknownHelp)
    .addOption(new Option('--triggers <mode>', 'for an app: see below').choices(triggerModes))
    .option('--migrated <table=migration,…>', 'for an app: see below', pairsOf)
    .addHelpText('after', help)
    .allowExcessArguments()
    .action(async (file: string, flags: ImportFlags, { args }: Command) => {
      if (flags.rest !== undefined && !flags.missing)
        throw new UsageError('--rest needs --missing');
      if (args.length <= 2 && (await isApp(flags))) {
        const { importRecords } = await import('../app/import.js');
        return importRecords([file, args[1]], flags);
      }
      if (args.length <= 2 && rowFlagsOf(flags))
        throw new UsageError(`--key is for apps, and this is a store: ${form}`);
      if (flags.triggers) throw new UsageError('--triggers is for apps, and this is a store');
      if (flags.migrated) throw new UsageError('--migrated is for apps, and this is a store');
      if (args.length > 1) throw new UsageError('too many arguments: give one file');
      const options = { isMissingOnly: flags.missing, restFile: flags.rest };
      await withStore(flags, (store) => runImport(new Import(store, options), file, flags.rest));
    });
}
