/** The command `export`: writes keys as JSON Lines, in batches. */
import type { Command } from 'commander';
import { Option } from 'commander';
import { exportRecords } from '../app/export.js';
import { rawHelp } from '../app/find-app.js';
import { keyCommand } from '../shell/client-commands.js';
import { writeExport } from './export-output.js';
import { UsageError } from '../shell/input.js';
import { toJson } from '../../../codec/internal.js';
import { addPastOptions, parseMoment } from '../past/flags.js';
import { isFileName, requireOutside } from '../past/output-path.js';
import type { ReaderFlags } from '../past/readers.js';
import { withReader } from '../past/readers.js';
import { SecretFilter, secretsHelp } from './secret-tables.js';
import type { SelectionFlags } from './selection.js';
import { noTables, parseTables } from './selection.js';
import { exportSqlite } from '../sqlite/export.js';
import type { KeyReader } from '../keys/store.js';
import { jsonKey, keyCount } from '../keys/store.js';

const help = `
For an app, the export shows one moment, and has no timers.
To export only one table, name it before the file:
  $ rxraft export cards cards.jsonl

Write a file as ./NAME or NAME.jsonl, because a bare word is a table.

The export leaves out each secret table that you do not name, such as the users
of a login. To move an app, include them, and keep the file private:
  $ rxraft export --secrets shop.jsonl

For a key-value store, it has the keys, values and expiry of one moment.

To bring back deleted records, run rxraft hold, find the revision of the
first wrong deletion with rxraft history, and give that revision minus 1.
Each line has the revision of its deletion as deletedAt. Remove the lines
of intended deletions before the import:
  $ rxraft export --deleted --tables cards --from /backup/shop \\
      --since 5734399 > lost.jsonl
  $ rxraft import lost.jsonl --missing --triggers writes

With --from, the records are as stored, without defaults, and unchecked.
Large data needs room in TMPDIR. A killed export leaves a copy of your data in
TMPDIR/rxraft-past-*, so delete that.
`;

interface ExportFlags extends ReaderFlags, SelectionFlags {
  readonly deleted?: true;
  readonly sqlite?: string;
}

const tooMany = 'too many arguments: give one file';

export function addExportCommand(program: Command): void {
  addPastOptions(keyCommand(program, 'export', 'Write records or keys as JSON Lines.'))
    .argument('[file]', 'the file to write; - is standard output', '-')
    .option('--prefix <text>', 'only the keys that begin with this')
    .addOption(
      new Option('--tables <table,…>', 'of an app: only these tables, in this order')
        .argParser(parseTables)
        .conflicts(['prefix', 'raw', 'hex']),
    )
    .addOption(
      new Option('--deleted', 'with --from: each deleted record, as it was just before').conflicts(
        'sqlite',
      ),
    )
    .option('--since <moment>', 'with --deleted: only after this revision or time', parseMoment)
    .option('--secrets', secretsHelp)
    .option('--hex', 'the prefix is given in hexadecimal')
    .option('--sqlite <file>', 'write a new SQLite database instead')
    .option('--raw', rawHelp)
    .addHelpText('after', help)
    .allowExcessArguments()
    .action(async (first: string, flags: ExportFlags, { args }: Command) => {
      if (flags.since !== undefined && !flags.deleted) {
        throw new UsageError('--since needs --deleted. For the data of one moment, give --at');
      }
      if (flags.sqlite !== undefined) return exportSqlite(flags.sqlite, args, flags);
      if (args.length > 2) throw new UsageError(tooMany);
      if (flags.deleted) {
        if (flags.from === undefined)
          throw new UsageError(
            '--deleted needs --from with an archive, or the folder of a stopped node',
          );
        const { exportDeleted } = await import('../past/deletions.js');
        return exportDeleted(flags.from, [first, args[1]], flags);
      }
      await withReader(flags, {
        app: (records) => exportRecords(records, [first, args[1]], flags),
        store: async (store, secretTables) => {
          if (flags.tables !== undefined) throw new UsageError(noTables);
          if (args.length > 1) throw new UsageError(tooMany);
          const secrets = await SecretFilter.of([flags.prefix ?? ''], flags, secretTables);
          return exportKeys(store, first, flags, secrets);
        },
      });
    });
}

async function exportKeys(
  store: KeyReader,
  file: string,
  flags: ExportFlags,
  secrets: SecretFilter,
): Promise<void> {
  if (flags.from !== undefined && !isFileName(file)) {
    throw new UsageError(`${noTables}, or write a file as ./${file}`);
  }
  await requireOutside(file, flags.from);
  const prefix = jsonKey(flags.prefix ?? '', flags);
  const total = keyCount(await store.count({ prefix, all: true }));
  let done = 0;
  async function* pieces(): AsyncGenerator<string> {
    for await (const entries of store.scan(prefix)) {
      const allowed = entries.filter(({ key }) => secrets.allowsKey(key));
      yield allowed.map((entry) => `${toJson({ ...entry, revision: undefined })}\n`).join('');
      done += allowed.length;
    }
  }
  await writeExport(pieces(), file, () => `${done.toLocaleString('en-US')} of ${total}`);
  process.stderr.write(`Exported ${keyCount(done)}.\n`);
  secrets.report();
}
