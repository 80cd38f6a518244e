/** The command `list`: prints or counts the keys with a prefix. */
import type { Command } from 'commander';
import { Option } from 'commander';
import type { Entry } from '../../../data/key-value/internal.js';
import { rawHelp } from '../app/find-app.js';
import type { ListFlags } from '../app/records.js';
import { listRecords } from '../app/records.js';
import { keyCommand } from '../shell/client-commands.js';
import { parsePrefix } from '../shell/input.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';
import { toJson, toText } from '../../../codec/internal.js';
import { positiveInteger } from '../serve/node-options.js';
import { writeOutput } from '../shell/output.js';
import { addPastOptions } from '../past/flags.js';
import type { ReaderFlags } from '../past/readers.js';
import { withReader } from '../past/readers.js';
import type { KeyReader } from './store.js';
import { jsonKey, pagesOf } from './store.js';

export function addListCommand(program: Command): void {
  addPastOptions(keyCommand(program, 'list', 'Print keys in order, one per line.'))
    .argument('[prefix]', 'only the keys that begin with this (default: all keys)', parsePrefix)
    .option('--values', 'also print each value, after a tab')
    .option('--json', 'print lines of JSON, with value, revision and expiry')
    .option('--limit <keys>', 'print at most this many', positiveInteger)
    .option('--reverse', 'begin with the highest key')
    .addOption(new Option('--count', 'print only their number').conflicts(['values', 'limit']))
    .option('--stale', 'read from one node without asking a majority; may be outdated')
    .option('--hex', 'the prefix is given in hexadecimal')
    .option('--raw', rawHelp)
    .action(async (prefix: string | undefined, flags: ListFlags & ReaderFlags) => {
      const key = jsonKey(prefix ?? '', flags);
      await withReader(flags, {
        app: (records) => listRecords(records, prefix ?? '', flags),
        store: (store) => list(store, key, flags),
      });
    });
}

async function list(store: KeyReader, prefix: JsonBytes, flags: ListFlags): Promise<void> {
  const { limit, reverse, stale } = flags;
  const range = { prefix, all: true, consistency: stale ? 'stale' : 'linearizable' } as const;
  if (flags.count) {
    await writeOutput(`${await store.count(range)}\n`);
    return;
  }
  for await (const entries of pagesOf(store, { ...range, limit, reverse })) {
    if (!(await writeOutput(entries.map((entry) => `${lineOf(entry, flags)}\n`).join('')))) return;
  }
}

function lineOf(entry: Entry<JsonBytes, JsonBytes>, { json, values }: ListFlags): string {
  if (json) return toJson(entry);
  return values ? `${toText(entry.key)}\t${toText(entry.value)}` : toText(entry.key);
}
