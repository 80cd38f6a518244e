/** What `import` does with an app: it sets the records of JSON Lines, in order and in batches. */
import { existsSync } from 'node:fs';
import * as v from 'valibot';
import type { Edit } from '../../app/admin/edits.js';
import { fromTagged, recordText } from '../../app/admin/record-text.js';
import { errorMessage, OutcomeUnknown } from '../../errors.js';
import type { ClientFlags } from '../client-commands.js';
import { InputError } from '../input.js';
import { openInput, readLines } from '../lines.js';
import { withProgress } from '../progress.js';
import { AdminClient } from './admin-client.js';
import { leftCount, pathOf, readJson, recordCount, refusalOf } from './text.js';

interface Line {
  readonly number: number;
  readonly edit: Edit<string> & { readonly type: 'set' };
}

export interface ImportFlags extends ClientFlags {
  readonly keepUnknown?: true;
  readonly missing?: true;
}

export interface ImportOptions {
  readonly isMissingOnly?: boolean | undefined;
  /** Of all lines. */
  readonly table?: string | undefined;
  readonly keepsUnknown?: boolean | undefined;
}

const maxBatch = { lines: 250, length: 256 << 10 };
/** What a node and a leader of 0.4 answer to `skipsExisting`. */
const oldRefusal = /"skipsExisting"$|the record exists already$/;
const form = 'write one object per line, with "table", "key" and "record"';
const text = v.string('give a text in quotes');
const lineSchema = v.strictObject(
  { table: v.optional(text), key: text, record: v.unknown() },
  form,
);

/** Reads `[table] [file]`. */
export async function importRecords(
  [first, second]: readonly [string, string | undefined],
  flags: ImportFlags,
): Promise<void> {
  const client = new AdminClient(flags);
  const tables = await client.ask({ type: 'tables' });
  const hasTable =
    second !== undefined || (tables.some(({ name }) => name === first) && !existsSync(first));
  const [table, file] = hasTable ? [first.replace(/\/$/, ''), second ?? '-'] : [undefined, first];
  const job = new RecordImport(client, {
    table,
    keepsUnknown: flags.keepUnknown,
    isMissingOnly: flags.missing,
  });
  const isInPlace = process.stderr.isTTY && !(file === '-' && process.stdin.isTTY);
  await withProgress(job.run(openInput(file)), () => `${job.summary} so far`, isInPlace);
  process.stderr.write(`${job.summary}.\n`);
}

export class RecordImport {
  private count = 0;
  private left = 0;
  private lastLine = 0;

  constructor(
    private readonly client: AdminClient,
    private readonly options: ImportOptions = {},
  ) {}

  get summary(): string {
    const left = this.options.isMissingOnly ? leftCount(this.left) : '';
    return `Imported ${recordCount(this.count)}${left}`;
  }

  /** Rejects with an error that says which lines are imported. */
  async run(input: AsyncIterable<Buffer>): Promise<void> {
    try {
      for await (const batch of this.batchesOf(input)) await this.send(batch);
    } catch (cause) {
      const lines = this.lastLine === 0 ? '' : `, up to line ${this.lastLine}`;
      const isOld = this.options.isMissingOnly && oldRefusal.test(errorMessage(cause));
      const hint = isOld ? '. --missing needs rxraft 0.5: upgrade all nodes' : '';
      const message = `${errorMessage(cause)}${hint}\n${this.summary}${lines}`;
      if (!(cause instanceof OutcomeUnknown)) throw new InputError(`${message}.`, { cause });
      throw new OutcomeUnknown(`${message}, and maybe more. Import the file again.`, { cause });
    }
  }

  private async send(batch: Line[]): Promise<void> {
    while (batch.length > 0) {
      const edits = batch.map(({ edit }) => edit);
      const { count, skipped = [], error } = await this.client.ask({ type: 'edit', edits });
      this.count += count - skipped.length;
      this.left += skipped.length;
      this.lastLine = batch.splice(0, count).at(-1)?.number ?? this.lastLine;
      if (error === undefined) continue;
      const { number, edit } = batch[0] as Line;
      throw new InputError(`line ${number}: ${pathOf(edit).slice(0, 200)}: ${refusalOf(error)}`);
    }
  }

  /** Before it throws for a line, it yields all earlier ones. */
  private async *batchesOf(input: AsyncIterable<Buffer>): AsyncGenerator<Line[]> {
    const batch: Line[] = [];
    let length = 0;
    let number = 1;
    try {
      for await (const line of readLines(input)) {
        if (batch.length === maxBatch.lines || length + line.length > maxBatch.length) {
          yield batch.splice(0);
          length = 0;
        }
        if (line !== '') batch.push({ number, edit: this.editOf(line) });
        length += line.length;
        number += 1;
      }
    } catch (cause) {
      yield batch;
      const where = 'syscall' in Object(cause) ? "the input can't be read" : `line ${number}`;
      const hint = cause instanceof SyntaxError ? `: ${form}` : '';
      throw new InputError(`${where}: ${errorMessage(cause)}${hint}`, { cause });
    }
    yield batch;
  }

  private editOf(line: string): Line['edit'] {
    const { success, output, issues } = v.safeParse(lineSchema, readJson(line));
    if (!success) {
      const field = v.getDotPath(issues[0])?.slice(0, 40);
      throw new InputError(field === undefined ? form : `"${field}": ${issues[0].message}`);
    }
    const { table = output.table, keepsUnknown } = this.options;
    if (table === undefined)
      throw new InputError('it has no "table": use rxraft import TABLE FILE');
    if (table !== (output.table ?? table)) {
      throw new InputError(`its "table" is not ${table}: change it, or use rxraft import FILE`);
    }
    const record = recordText(fromTagged(output.record));
    const edit = { type: 'set', table, key: output.key, record, keepsUnknown } as const;
    return this.options.isMissingOnly ? { ...edit, ifRevision: 0, skipsExisting: true } : edit;
  }
}
