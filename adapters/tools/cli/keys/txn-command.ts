/** The command `txn`: runs a transaction that is given as JSON. */
import type { Command } from 'commander';
import { errorMessage } from '../../../errors.js';
import { maxJsonBytes, parseJson } from '../../../data/key-value/server/internal.js';
import { TooLarge } from '../../../data/key-value/internal.js';
import { textOf } from '../../../node/server/internal.js';
import type { TransactionRequest } from '../../../data/key-value/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { keyCommand } from '../shell/client-commands.js';
import { InputError, readAll } from '../shell/input.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';
import { toJson } from '../../../codec/internal.js';
import { openInput } from '../shell/lines.js';
import { writeOutput } from '../shell/output.js';
import { withStore } from './store.js';

const help = `
Example:
  { "checks": [{ "key": "a", "value": "1" }],
    "operations": [{ "put": "a", "value": "2" },
                   { "delete": "b" }] }

A check has "value", "revision" or "absent": true.
Operations: get, put (also with "ttlMs"), delete, and
list, count, deleteRange with { "prefix": "a/" }.
To delete all keys, give deleteRange { "all": true }.
If a check fails, the exit code is 1.
`;

export function addTxnCommand(program: Command): void {
  keyCommand(program, 'txn', 'Check and change several keys atomically.')
    .argument('[file]', 'the transaction as JSON; - is standard input', '-')
    .addHelpText('after', help)
    .action(async (file: string, flags: ClientFlags) => {
      const request = (await readJson(file)) as TransactionRequest<JsonBytes, JsonBytes>;
      const result = await withStore(flags, (store) => store.transaction(request));
      await writeOutput(`${toJson(result)}\n`);
      if (result.outcome === 'done') return;
      const check = toJson(request.checks?.[result.failedCheck]).replace(/(?<=^.{200}).+/, '…');
      throw new Error(`the check ${check} does not hold; nothing was changed`);
    });
}

async function readJson(file: string): Promise<unknown> {
  const name = file === '-' ? 'standard input' : file;
  try {
    return parseJson(textOf(await readAll(openInput(file), name, 'a transaction', maxJsonBytes)));
  } catch (cause) {
    if (cause instanceof InputError || cause instanceof TooLarge) throw cause;
    const text = `${name} can't be read as JSON: ${errorMessage(cause)}. See txn --help`;
    throw new InputError(text, { cause });
  }
}
