/** The command `export`: writes keys as JSON Lines, page by page. */
import type { Command } from 'commander';
import { exportRecords } from './app/export.js';
import { isApp, rawHelp } from './app/find-app.js';
import { keyCommand } from './client-commands.js';
import { writeExport } from './export-output.js';
import { UsageError } from './input.js';
import type { JsonBytes } from './json.js';
import { toJson } from './json.js';
import type { JsonStore, KeyFlags } from './store.js';
import { jsonKey, keyCount, pagesOf, withStore } from './store.js';

const help = `
It reads page by page, so under writes it does not show
one moment of the store. A backup does.

The records of an app are of one revision. For one table:
  $ rxraft export cards cards.jsonl
`;

export function addExportCommand(program: Command): void {
  keyCommand(program, 'export', 'Write keys, values and expiry as JSON Lines.')
    .argument('[file]', '- is standard output', '-')
    .option('--prefix <text>', 'only the keys that begin with this')
    .option('--hex', 'the prefix is given in hexadecimal')
    .option('--raw', rawHelp)
    .addHelpText('after', help)
    .allowExcessArguments()
    .action(
      async (file: string, flags: KeyFlags & { readonly prefix?: string }, { args }: Command) => {
        if (args.length <= 2 && (await isApp(flags))) return exportRecords([file, args[1]], flags);
        if (args.length > 1) throw new UsageError('too many arguments: give one file');
        await withStore(flags, (store) =>
          exportKeys(store, jsonKey(flags.prefix ?? '', flags), file),
        );
      },
    );
}

async function exportKeys(store: JsonStore, prefix: JsonBytes, file: string): Promise<void> {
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
