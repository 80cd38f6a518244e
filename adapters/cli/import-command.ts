/** The command `import`: puts the keys of JSON Lines, in order, a transaction per batch. */
import type { Command } from 'commander';
import { Option } from 'commander';
import * as v from 'valibot';
import { triggerModes } from '../app/model/migration.js';
import { errorMessage, OutcomeUnknown } from '../errors.js';
import { TooLarge } from '../key-value/input.js';
import { parseJson } from '../key-value/json-text.js';
import { TypedTransactions } from '../key-value/typed-transactions.js';
import { limits, validateTransaction } from '../store/index.js';
import { isApp, keepUnknownHelp } from './app/find-app.js';
import type { ImportFlags, ImportOptions } from './app/import.js';
import { importRecords } from './app/import.js';
import { leftCount } from './app/text.js';
import { keyCommand } from './client-commands.js';
import type { Put } from './import/missing-keys.js';
import { putMissing } from './import/missing-keys.js';
import { addRowFlags, rowFlagsOf } from './import/row-flags.js';
import { InputError, UsageError } from './input.js';
import { jsonBytes } from './json.js';
import { openInput, readLines } from './lines.js';
import { withProgress } from './progress.js';
import type { JsonStore } from './store.js';
import { keyCount, withStore } from './store.js';

const batchBytes = 1 << 20;
const form = 'write one object per line, with "key", "value" and optionally "expiresAt"';
const time = 'give milliseconds since 1970';
const bytes = v.union(
  [v.string(), v.strictObject({ base64: v.string() })],
  'give a text in quotes, or {"base64":"…"}',
);
const rowSchema = v.strictObject(
  {
    key: bytes,
    value: bytes,
    // A time in seconds would count as expired.
    expiresAt: v.nullish(v.pipe(v.number(time), v.minValue(1e11, time))),
    // `list --json` prints it.
    revision: v.optional(v.unknown()),
  },
  form,
);
type Row = v.InferOutput<typeof rowSchema>;

const help = `
For an app, a line has "table", "key" and "record".
It needs no "table" if you name that:
  $ rxraft import cards cards.jsonl
With --key, it reads plain rows, as JSON Lines, a JSON array or CSV:
  $ rxraft import cards cards.csv --key id

--triggers says what the triggers of the tables do:
  all     they run, as for any write. This is the default, for new data
  writes  they write records, but schedule and cancel nothing: for lost records
  none    they do not run: for a copy that includes their results
`;

const typed = new TypedTransactions({ keys: jsonBytes, values: jsonBytes });

export function addImportCommand(program: Command): void {
  addRowFlags(keyCommand(program, 'import', 'Put the keys of an export. Other keys stay.'))
    .argument('[file]', 'lines like {"key":"a","value":"1"}; - is standard input', '-')
    .option('--missing', 'leave existing keys and records as they are')
    .option('--keep-unknown', keepUnknownHelp)
    .addOption(new Option('--triggers <mode>', 'for an app: see below').choices(triggerModes))
    .addHelpText('after', help)
    .allowExcessArguments()
    .action(async (file: string, flags: ImportFlags, { args }: Command) => {
      if (args.length <= 2 && (await isApp(flags))) return importRecords([file, args[1]], flags);
      if (args.length <= 2 && rowFlagsOf(flags))
        throw new UsageError(`--key is for apps, and this is a store: ${form}`);
      if (flags.triggers) throw new UsageError('--triggers is for apps, and this is a store');
      if (args.length > 1) throw new UsageError('too many arguments: give one file');
      await withStore(flags, async (store) => {
        const job = new Import(store, { isMissingOnly: flags.missing });
        const isInPlace = process.stderr.isTTY && !(file === '-' && process.stdin.isTTY);
        await withProgress(job.run(openInput(file)), () => `${job.summary} so far`, isInPlace);
        process.stderr.write(`${job.summary}.\n`);
      });
    });
}

export class Import {
  private readonly done = { lines: 0, keys: 0, expired: 0, left: 0 };

  constructor(
    private readonly store: Pick<JsonStore, 'transaction'>,
    private readonly options: Pick<ImportOptions, 'isMissingOnly'> = {},
  ) {}

  get summary(): string {
    const { keys, expired } = this.done;
    const skipped = expired === 0 ? '' : `, and skipped ${keyCount(expired)} that had expired`;
    const left = this.options.isMissingOnly ? leftCount(this.done.left) : '';
    return `Imported ${keyCount(keys)}${left}${skipped}`;
  }

  /** Rejects with an error that says which lines are imported. */
  async run(input: AsyncIterable<Buffer>): Promise<void> {
    const { done, store } = this;
    const { isMissingOnly } = this.options;
    // A check is a step, too, and repeats the key.
    const share = isMissingOnly ? 0.5 : 1;
    try {
      for await (const batch of batchesOf(input, share)) {
        const rows = batch.filter((row) => row !== null);
        const operations = rows.flatMap(putOf);
        let count = operations.length;
        if (isMissingOnly) count = await putMissing(store, operations);
        else if (count > 0) await store.transaction({ operations });
        done.lines += batch.length;
        done.keys += count;
        done.left += operations.length - count;
        done.expired += rows.length - operations.length;
      }
    } catch (cause) {
      const lines = done.lines === 0 ? '' : `, up to line ${done.lines}`;
      const text = `${errorMessage(cause)}\n${this.summary}${lines}`;
      if (!(cause instanceof OutcomeUnknown)) throw new InputError(`${text}.`, { cause });
      throw new OutcomeUnknown(`${text}, and maybe more. Import the file again.`, { cause });
    }
  }
}

/** Null is an empty line. Before it throws for a line, it yields all earlier ones. */
async function* batchesOf(
  input: AsyncIterable<Buffer>,
  share: number,
): AsyncGenerator<(Row | null)[]> {
  const batch: (Row | null)[] = [];
  let size = 0;
  let number = 1;
  try {
    for await (const line of readLines(input)) {
      const length = Buffer.byteLength(line);
      if (batch.length === share * limits.steps || size + length > share * batchBytes) {
        yield batch.splice(0);
        size = 0;
      }
      batch.push(line === '' ? null : rowOf(line));
      size += length;
      number += 1;
    }
  } catch (cause) {
    yield batch;
    const where = 'syscall' in Object(cause) ? "the input can't be read" : `line ${number}`;
    if (cause instanceof TooLarge) throw new InputError(`${where}: ${form}`, { cause });
    const hint = cause instanceof SyntaxError ? `: ${form}` : '';
    throw new InputError(`${where}: ${errorMessage(cause)}${hint}`, { cause });
  }
  yield batch;
}

function rowOf(line: string): Row {
  const { success, output, issues } = v.safeParse(rowSchema, parseJson(line));
  if (!success) {
    const field = v.getDotPath(issues[0])?.slice(0, 40);
    throw new InputError(field === undefined ? form : `"${field}": ${issues[0].message}`);
  }
  const operations = putOf(output).map((step) => typed.operation(step));
  const fault = validateTransaction({ checks: [], operations });
  if (fault !== null) throw new InputError(fault);
  return output;
}

/** None, if the key has expired. */
function putOf({ key, value, expiresAt }: Row): Put[] {
  const ttlMs = expiresAt ? expiresAt - Date.now() : undefined;
  return ttlMs === undefined || ttlMs > 0 ? [{ put: key, value, ttlMs }] : [];
}
