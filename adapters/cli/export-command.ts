/** The command `export`: writes keys as JSON Lines, page by page. */
import type { Command } from 'commander';
import { errorMessage } from '../errors.js';
import { keyCommand } from './client-commands.js';
import type { JsonBytes } from './json.js';
import { toJson } from './json.js';
import { writeOutput } from './output.js';
import { withProgress } from './progress.js';
import type { JsonStore, KeyFlags } from './store.js';
import { jsonKey, keyCount, pagesOf, withStore } from './store.js';
import { isStandardOutput, writeOutputFile } from '../server/output-file.js';

const help = `
It reads page by page, so under writes it does not show
one moment of the store. A backup does.
`;

export function addExportCommand(program: Command): void {
  keyCommand(program, 'export', 'Write keys, values and expiry as JSON Lines.')
    .argument('[file]', '- is standard output', '-')
    .option('--prefix <text>', 'only the keys that begin with this')
    .option('--hex', 'the prefix is given in hexadecimal')
    .addHelpText('after', help)
    .action((file: string, flags: KeyFlags & { readonly prefix?: string }) =>
      withStore(flags, (store) => exportKeys(store, jsonKey(flags.prefix ?? '', flags), file)),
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
  const isOutput = isStandardOutput(file);
  await withProgress(
    isOutput ? print(pieces()) : save(pieces(), file),
    () => `Exporting: ${done.toLocaleString('en-US')} of ${total}`,
    process.stderr.isTTY && !(isOutput && process.stdout.isTTY),
  ).catch((cause: unknown) => {
    const name = isOutput ? 'standard output' : file;
    throw new Error(`the export to ${name} has failed: ${errorMessage(cause)}`, { cause });
  });
  process.stderr.write(`Exported ${keyCount(done)}.\n`);
}

async function print(pieces: AsyncIterable<string>): Promise<void> {
  for await (const piece of pieces) {
    if (!(await writeOutput(piece))) throw new Error('the output ended before the last key');
  }
}

function save(pieces: AsyncIterable<string>, file: string): Promise<void> {
  return writeOutputFile(file, async (write) => {
    for await (const piece of pieces) write(Buffer.from(piece));
  });
}
