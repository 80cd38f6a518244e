/** What `import` does with an app: it sets the records of a file, in order and in batches. */
import { existsSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Edit } from '../../app/admin/edits.js';
import { adminCodes } from '../../app/admin/errors.js';
import { requireRoom, toTagged } from '../../app/admin/record-text.js';
import type { TriggerMode } from '../../app/model/migration.js';
import type { ErrorFields } from '../../app/wire/errors.js';
import { codes } from '../../app/wire/errors.js';
import { stripControlChars } from '../../codec/text.js';
import { errorMessage, OutcomeUnknown } from '../../errors.js';
import type { ClientFlags } from '../client-commands.js';
import { exportLines } from '../import/export-lines.js';
import type { FileRow, KeyedRecord } from '../import/file-row.js';
import { PlainRows } from '../import/plain-rows.js';
import type { Position } from '../import/position.js';
import { describeLine, firstPosition } from '../import/position.js';
import type { RowFlags } from '../import/row-flags.js';
import { rowFlagsOf } from '../import/row-flags.js';
import { InputError, UsageError } from '../input.js';
import { openInput } from '../lines.js';
import { printNote } from '../past/flags.js';
import { withProgress } from '../progress.js';
import { AdminClient } from './admin-client.js';
import { ImportSender } from './import-sender.js';
import { leftCount, pathOf, recordCount, refusalOf } from './text.js';

interface Line extends Readonly<Position> {
  readonly edit: Edit<string> & { readonly type: 'set' };
}

type Source = AsyncIterable<KeyedRecord & { readonly table?: string }>;

export interface ImportFlags extends ClientFlags, Partial<RowFlags> {
  readonly keepUnknown?: true;
  readonly missing?: true;
  readonly triggers?: TriggerMode;
}

export interface ImportOptions {
  /** Of all lines. */
  readonly table?: string | undefined;
  /** Reads plain rows for that table. Default: the lines of an export. */
  readonly rows?: RowFlags | undefined;
  readonly isMissingOnly?: boolean | undefined;
  readonly keepsUnknown?: boolean | undefined;
  /** Default `all`. */
  readonly triggers?: TriggerMode | undefined;
  /** Runs before the first record of each table is sent. */
  readonly onTable?: (name: string) => void;
}

const maxBatch = { lines: 500, length: 256 << 10 };
const linesPerTurn = 50;
const maxNamedDuplicates = 100;

/** With `--missing`, these refusals leave out only their line. */
const causesToGoOn = new Map([
  ['duplicate', 'a unique index'],
  [adminCodes.displaced, 'a trigger'],
]);

/** What a node of 0.4, or its leader, answers to `skipsExisting`. */
const oldRefusal = /^the request is invalid.*"skipsExisting"$|the record exists already$/;

/** Reads `[table] [file]`. */
export async function importRecords(
  [first, second]: readonly [string, string | undefined],
  flags: ImportFlags,
): Promise<void> {
  const rows = rowFlagsOf(flags);
  const client = new AdminClient(flags);
  const tables = await client.ask({ type: 'tables' });
  const isTable = tables.some(({ name }) => name === first);
  const hasTable = second !== undefined || (isTable && (rows !== undefined || !existsSync(first)));
  if (rows && !hasTable) {
    throw new UsageError('--key needs one of rxraft tables: rxraft import TABLE FILE --key COLUMN');
  }
  const [table, file] = hasTable ? [first.replace(/\/$/, ''), second ?? '-'] : [undefined, first];
  const { keepUnknown: keepsUnknown, missing: isMissingOnly, triggers } = flags;
  const onTable = (name: string): void => {
    const migration = tables.find((each) => each.name === name)?.lastMigration;
    if (migration === undefined || rows !== undefined) return;
    printNote(
      `The table ${name} has passed the migration ${migration}, and import runs none. ` +
        'Older records must come from rxraft rehearse --export.',
    );
  };
  const options = { table, rows, keepsUnknown, isMissingOnly, triggers, onTable };
  const job = new RecordImport(client, options);
  const isInPlace = process.stderr.isTTY && !(file === '-' && process.stdin.isTTY);
  try {
    await withProgress(job.run(openInput(file)), () => `${job.summary} so far`, isInPlace);
  } finally {
    // The job reads ahead, and may still wait for its pipe.
    if (file === '-') process.stdin.destroy();
    for (const line of [...job.warnings, ...job.sender.report(tables)]) printNote(line);
  }
  process.stderr.write(`${job.summary}.\n`);
}

export class RecordImport {
  readonly sender: ImportSender;
  private count = 0;
  private left = 0;
  /** The missing records whose place or unique value another record has taken. */
  private readonly duplicates = { count: 0, lines: '', causes: new Set<string>() };
  private batchLines = maxBatch.lines;
  private last: Line | undefined;
  private plainRows: PlainRows | undefined;
  private readonly position = firstPosition();

  constructor(
    private readonly client: AdminClient,
    private readonly options: ImportOptions = {},
  ) {
    this.sender = new ImportSender(client, options.triggers ?? 'all');
  }

  get summary(): string {
    const left = this.options.isMissingOnly ? leftCount(this.left) : '';
    return `Imported ${recordCount(this.count)}${left}`;
  }

  get warnings(): readonly string[] {
    return this.plainRows?.warnings ?? [];
  }

  /** Rejects with an error that says which lines are imported. */
  async run(input: AsyncIterable<Buffer>): Promise<void> {
    try {
      const batches = this.batchesOf(await this.sourceOf(input));
      for (let batch = await batches.next(); !batch.done;) {
        // Read the next batch while the node works. Its error counts only after this batch.
        const next = batches.next();
        next.catch(() => undefined);
        await this.send(batch.value);
        batch = await next;
      }
    } catch (cause) {
      const { last } = this;
      const lines = last ? `, up to ${describeLine(last.lastLine, last.row)}` : '';
      const text = errorMessage(cause);
      const hint = oldRefusal.test(text) ? '. For --missing, upgrade all nodes' : '';
      const message = `${text}${hint}\n${this.leftOut}${this.summary}${lines}`;
      if (!(cause instanceof OutcomeUnknown)) throw new InputError(`${message}.`, { cause });
      throw new OutcomeUnknown(`${message}, and maybe more. Import the file again.`, { cause });
    }
    if (this.leftOut !== '') throw new InputError(`${this.leftOut}${this.summary}.`);
  }

  private get leftOut(): string {
    const { count, lines, causes } = this.duplicates;
    if (count === 0) return '';
    const rest = count > maxNamedDuplicates ? '…\n' : '';
    const cause = [...causes].join(' or ');
    return `left out ${recordCount(count)}, because of ${cause}:\n${lines}${rest}`;
  }

  private async sourceOf(input: AsyncIterable<Buffer>): Promise<Source> {
    const { table, rows } = this.options;
    if (rows === undefined || table === undefined) return exportLines(input, table, this.position);
    const schema = await this.client.ask({ type: 'schema', table });
    this.plainRows = new PlainRows(schema, rows, this.position);
    return recordsOf(this.plainRows.read(input));
  }

  private async send(batch: Line[]): Promise<void> {
    while (batch.length > 0) {
      const edits = batch.slice(0, 2 * this.batchLines).map(({ edit }) => edit);
      const { count, skipped = [], error } = await this.sender.send(edits);
      this.pace(count === edits.length);
      this.count += count - skipped.length;
      this.left += skipped.length;
      this.last = batch.splice(0, count).at(-1) ?? this.last;
      if (error === undefined) continue;
      const { line, row, edit } = batch[0] as Line;
      const refusal = this.plainRows ? rowRefusalOf(error) : refusalOf(error);
      const text = `${describeLine(line, row)}: ${pathOf(edit).slice(0, 200)}: ${refusal}`;
      const cause = this.options.isMissingOnly && causesToGoOn.get(error.code);
      if (!cause) throw new InputError(text);
      this.duplicates.causes.add(cause);
      this.duplicates.count += 1;
      if (this.duplicates.count <= maxNamedDuplicates) this.duplicates.lines += `${text}\n`;
      this.last = batch.shift();
    }
  }

  /** A leader ends a batch when its time is over, and the rest is sent and parsed again. */
  private pace(isComplete: boolean): void {
    const lines = Math.ceil(this.batchLines * (isComplete ? 1.05 : 0.75));
    this.batchLines = Math.min(lines, maxBatch.lines);
  }

  /** Before it throws for a line, it yields all earlier ones. */
  private async *batchesOf(source: Source): AsyncGenerator<Line[], void> {
    const batch: Line[] = [];
    const tables = new Set<string>();
    let length = 0;
    try {
      for await (const { table = this.options.table ?? '', key, record } of source) {
        if (!tables.has(table)) this.options.onTable?.(table);
        tables.add(table);
        const edit = this.editOf(table, key, record);
        const size = table.length + key.length + edit.record.length;
        if (batch.length >= this.batchLines || length + size > maxBatch.length) {
          yield batch.splice(0);
          length = 0;
        }
        // The request that is under way needs turns to send its body.
        if (batch.length % linesPerTurn === 0) await nextTurn();
        const { line, lastLine, row } = this.position;
        batch.push({ line, lastLine, row, edit });
        length += size;
      }
    } catch (cause) {
      yield batch;
      const { line, row } = this.position;
      const where =
        'syscall' in Object(cause) ? "the input can't be read" : describeLine(line, row);
      throw new InputError(`${where}: ${stripControlChars(errorMessage(cause))}`, { cause });
    }
    yield batch;
  }

  private editOf(table: string, key: string, value: unknown): Line['edit'] {
    const { keepsUnknown, isMissingOnly } = this.options;
    const record = JSON.stringify(toTagged(value));
    requireRoom(record, 'a record');
    const edit = { type: 'set', table, key, record, keepsUnknown } as const;
    return isMissingOnly ? { ...edit, ifRevision: 0, skipsExisting: true } : edit;
  }
}

async function* recordsOf(rows: AsyncIterable<FileRow>): Source {
  for await (const row of rows) yield row.read();
}

function rowRefusalOf(error: ErrorFields): string {
  const text = stripControlChars(error.message);
  if (error.code === adminCodes.unknownField) {
    return `${text}. See --rename, --ignore and --keep-unknown`;
  }
  if (error.code !== codes.invalid) return refusalOf(error);
  return `${text}. Correct the row, or see --types, --rename and --ignore`;
}
