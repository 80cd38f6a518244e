/** The command `import`, for the records of an app and the keys of a store. */
import type { Command } from 'commander';
import { Option } from 'commander';
import { triggerModes } from '../app/model/migration.js';
import { isApp, keepUnknownHelp } from './app/find-app.js';
import type { ImportFlags } from './app/import.js';
import { importRecords } from './app/import.js';
import { keyCommand } from './client-commands.js';
import { form, Import } from './import/keys.js';
import { addRowFlags, rowFlagsOf } from './import/row-flags.js';
import { runImport } from './import/run.js';
import { UsageError } from './input.js';
import { withStore } from './store.js';

const help = `
The import replaces records and keys that exist, unless you give --missing.
Those that are not in the file stay.

For an app, a line has "table", "key" and "record".
If you name the table before the file, the lines need no "table":
  $ rxraft import cards cards.jsonl

With --key, the import reads plain rows, as JSON Lines, a JSON array or CSV.
Each value gets its type from the table's schema, or from --types:
  $ rxraft import cards cards.csv --key id --types due=ms

The import stops at the first line that is refused. With --missing, it goes
on, and names such lines and those that differ from the stored record.

--triggers says what the triggers of the tables do:
  all     they run, as for any write: for new data
  writes  they write records, but schedule and cancel nothing: for lost records
  none    they do not run: for a copy that includes their results
Without the flag, they run as with all, but the import stops before a trigger
changes another table that it has filled, because a total could count twice.

The exact rules are in docs/reference/import-and-export.md.
`;

export function addImportCommand(program: Command): void {
  addRowFlags(keyCommand(program, 'import', 'Write the records or keys of a file.'))
    .argument('[file]', 'lines like {"key":"a","value":"1"}; - is standard input', '-')
    .option('--missing', 'leave existing keys and records as they are')
    .option('--rest <file>', 'with --missing: save the lines that are refused or differ')
    .option('--keep-unknown', keepUnknownHelp)
    .addOption(new Option('--triggers <mode>', 'for an app: see below').choices(triggerModes))
    .addHelpText('after', help)
    .allowExcessArguments()
    .action(async (file: string, flags: ImportFlags, { args }: Command) => {
      if (flags.rest !== undefined && !flags.missing)
        throw new UsageError('--rest needs --missing');
      if (args.length <= 2 && (await isApp(flags))) return importRecords([file, args[1]], flags);
      if (args.length <= 2 && rowFlagsOf(flags))
        throw new UsageError(`--key is for apps, and this is a store: ${form}`);
      if (flags.triggers) throw new UsageError('--triggers is for apps, and this is a store');
      if (args.length > 1) throw new UsageError('too many arguments: give one file');
      const options = { isMissingOnly: flags.missing, restFile: flags.rest };
      await withStore(flags, (store) => runImport(new Import(store, options), file, flags.rest));
    });
}
