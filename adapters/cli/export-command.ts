/** The command `export`: writes keys as JSON Lines, in batches. */
import type { Command } from 'commander';
import { exportRecords } from './app/export.js';
import { rawHelp } from './app/find-app.js';
import { keyCommand } from './client-commands.js';
import { writeExport } from './export-output.js';
import { UsageError } from './input.js';
import { toJson } from './json.js';
import { addPastOptions } from './past/flags.js';
import { isFileName, requireOutside } from './past/output-path.js';
import type { ReaderFlags } from './past/readers.js';
import { withReader } from './past/readers.js';
import { exportSqlite } from './sqlite/export.js';
import type { KeyReader } from './store.js';
import { jsonKey, keyCount, pagesOf } from './store.js';

const help = `
For an app, the export shows one moment, and has no timers.
To export only one table, name it before the file:
  $ rxraft export cards cards.jsonl

For a key-value store, the export has keys, values and expiry. It reads
in batches, so under writes it does not show one moment. A backup does.

To bring back deleted records, run rxraft hold, find the revision of the
deletion with rxraft history, and give that revision minus 1:
  $ rxraft export cards --from /backup/shop --at 5734399 |
      rxraft import --missing --triggers writes

With --from, a bare word is a table, so write a file as ./NAME or NAME.jsonl.
`;

interface ExportFlags extends ReaderFlags {
  readonly prefix?: string;
  readonly sqlite?: string;
}

const tooMany = 'too many arguments: give one file';

export function addExportCommand(program: Command): void {
  addPastOptions(keyCommand(program, 'export', 'Write records or keys as JSON Lines.'))
    .argument('[file]', 'the file to write; - is standard output', '-')
    .option('--prefix <text>', 'only the keys that begin with this')
    .option('--hex', 'the prefix is given in hexadecimal')
    .option('--sqlite <file>', 'write a new SQLite database instead (needs Node 22.13)')
    .option('--raw', rawHelp)
    .addHelpText('after', help)
    .allowExcessArguments()
    .action(async (first: string, flags: ExportFlags, { args }: Command) => {
      if (flags.sqlite !== undefined) return exportSqlite(flags.sqlite, args, flags);
      if (args.length > 2) throw new UsageError(tooMany);
      await withReader(flags, {
        app: (records) => exportRecords(records, [first, args[1]], flags),
        store: (store) => {
          if (args.length > 1) throw new UsageError(tooMany);
          return exportKeys(store, first, flags);
        },
      });
    });
}

async function exportKeys(store: KeyReader, file: string, flags: ExportFlags): Promise<void> {
  if (flags.from !== undefined && !isFileName(file)) {
    throw new UsageError(`these are keys, not tables: use --prefix, or write a file as ./${file}`);
  }
  await requireOutside(file, flags.from);
  const prefix = jsonKey(flags.prefix ?? '', flags);
  const total = keyCount(await store.count({ prefix }));
  let done = 0;
  async function* pieces(): AsyncGenerator<string> {
    for await (const entries of pagesOf(store, { prefix })) {
      yield entries.map((entry) => `${toJson({ ...entry, revision: undefined })}\n`).join('');
      done += entries.length;
    }
  }
  await writeExport(pieces(), file, () => `${done.toLocaleString('en-US')} of ${total}`);
  process.stderr.write(`Exported ${keyCount(done)}.\n`);
}
