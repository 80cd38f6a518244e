/** The commands that only apps have: `tables`, `run`, `dismiss`, and those for their work. */
import type { Command } from 'commander';
import type { TableSummary } from '../../../data/app/admin/internal.js';
import { AppError } from '../../../data/app/index.js';
import {
  stripControlChars,
  stripControlCharsInLines,
  table,
  toJson,
} from '../../../codec/internal.js';
import { textOf } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { client, keyCommand } from '../shell/client-commands.js';
import { InputError, valueOf } from '../shell/input.js';
import { writeOutput } from '../shell/output.js';
import { addPastOptions } from '../past/flags.js';
import type { ReaderFlags } from '../past/readers.js';
import { withReader } from '../past/readers.js';
import { AdminClient } from './admin-client.js';
import { recordOf, refusalOf } from './text.js';
import { addWorkCommands } from './work-commands.js';

interface RunFlags extends ClientFlags {
  readonly as?: string;
  readonly file?: string;
}

interface TablesFlags extends ReaderFlags {
  readonly json?: true;
}

export function addAppCommands(program: Command): void {
  addPastOptions(client(program, 'tables', 'Print the tables of an app.'))
    .option('--json', 'print a line of JSON for each')
    .action((flags: TablesFlags) =>
      flags.from === undefined ? printLiveTables(flags) : printPastTables(flags),
    );
  keyCommand(program, 'run', 'Run a command or query of an app.')
    .argument('<name>', 'such as cards.move')
    .argument('[input]', 'JSON, or a plain text; - reads it from standard input')
    .option('--as <user>', 'the user as JSON; an internal command or query needs none')
    .option('--file <path>', 'read the input from a file')
    .action(run);
  addWorkCommands(program);
  client(program, 'dismiss', 'Accept the missed changes or the removal of a trigger.')
    .argument('<trigger>', 'its name in the app: see rxraft status')
    .option('--allow-missed', 'let writes pass it by: use this before a deploy without it')
    .action(dismiss);
}

const dismissals = {
  accepted: 'counts as exact again. This has repaired nothing that it has missed',
  removed: 'may miss changes. If it returns under this name, it gets no new pass',
  unchanged: 'has nothing to dismiss. Before a deploy that removes it, add --allow-missed',
};

async function dismiss(name: string, flags: ClientFlags & { allowMissed?: true }): Promise<void> {
  const type = flags.allowMissed ? 'allowMissed' : 'dismiss';
  const result = await new AdminClient(flags).ask({ type, name });
  await writeOutput(`The trigger ${name} ${dismissals[result]}.\n`);
}

async function printLiveTables(flags: TablesFlags): Promise<void> {
  const admin = new AdminClient(flags);
  await printTables(await admin.ask({ type: 'tables' }), flags);
  if (!flags.json) process.stderr.write(`\nDashboard: ${admin.url}/\n`);
}

async function printPastTables(flags: TablesFlags): Promise<void> {
  const tables = await withReader(flags, {
    app: (records) => records.tables(),
    store: () => {
      throw new InputError('there are no tables at this moment: for a store, use rxraft list');
    },
  });
  await printTables(tables, flags);
  if (!flags.json) process.stderr.write('\nPast data shows no indexes, and no empty tables.\n');
}

async function printTables(tables: readonly TableSummary[], { json }: TablesFlags): Promise<void> {
  const lines = json
    ? tables.map(toJson)
    : [table([['table', 'records', 'indexes'], ...tables.map(cellsOf)])];
  await writeOutput(lines.map((line) => `${line}\n`).join(''));
}

function cellsOf({ name, count, indexes, isLocked }: TableSummary): string[] {
  const texts = indexes.map(
    (index) => `${index.isUnique ? 'unique ' : ''}${index.name}(${index.fields.join(', ')})`,
  );
  const label = isLocked ? `${name} (locked)` : name;
  return [label, count.toLocaleString('en-US'), texts.join(', ') || '-'].map(stripControlChars);
}

async function run(name: string, text: string | undefined, flags: RunFlags): Promise<void> {
  const { file, as } = flags;
  const hasInput = text !== undefined || file !== undefined;
  const bytes = hasInput ? await valueOf({ text, file, stdin: process.stdin }) : undefined;
  const input = bytes && jsonOrText(textOf(bytes).replace(/\r?\n$/, ''), 'the input');
  const user = as === undefined ? undefined : jsonOrText(as, '--as');
  try {
    const result = await new AdminClient(flags).ask({ type: 'run', name, input, user });
    if (result === undefined) return;
    const json = JSON.stringify(result, null, process.stdout.isTTY ? 2 : 0);
    await writeOutput(`${stripControlCharsInLines(json)}\n`);
  } catch (cause) {
    if (!(cause instanceof AppError)) throw cause;
    const isBare = /^-?[\d.]+$/.test(input ?? '') && /input is invalid.*string/.test(cause.message);
    const hint = isBare ? `. Write a text as '"${input ?? ''}"'` : '';
    throw new InputError(`${name}: ${refusalOf(cause)}${hint}`, { cause });
  }
}

/** A shell removes the quotes of a text. Broken JSON must not pass as one. */
function jsonOrText(text: string, name: string): string {
  const isJson = /^\s*(['"]?[[{]|"|(true|false|null|-?(0|[1-9]\d*)(\.\d+)?)\s*$)/.test(text);
  return isJson ? recordOf(text, name) : toJson(text);
}
