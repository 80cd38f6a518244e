/** What `import` does with an app: it sets the records of a file, in order and in batches. */
import { existsSync, statSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Edit, TableSummary } from '../../../data/app/admin/internal.js';
import {
  adminCodes,
  parseRecord,
  requireRoom,
  stoppingCodes,
  toTagged,
} from '../../../data/app/admin/internal.js';
import type { ErrorFields, Fields } from '../../../data/app/internal.js';
import { codes, presenceKey } from '../../../data/app/internal.js';
import type { TriggerMode } from '../../../data/app/index.js';
import { stripControlChars } from '../../../codec/internal.js';
import { errorMessage } from '../../../errors.js';
import type { ClientFlags } from '../shell/client-commands.js';
import type { ExportedRecord } from '../import/export-lines.js';
import { exportLines } from '../import/export-lines.js';
import type { FileRow } from '../import/file-row.js';
import { PlainRows } from '../import/plain-rows.js';
import type { Position } from '../import/position.js';
import { describeLine, firstPosition } from '../import/position.js';
import type { Migrated } from '../import/requirements.js';
import { requireShape, requireTriggerMode } from '../import/requirements.js';
import type { MissingOptions, Reason } from '../import/rest.js';
import { Rest } from '../import/rest.js';
import type { RowFlags } from '../import/row-flags.js';
import { rowFlagsOf } from '../import/row-flags.js';
import type { ImportJob } from '../import/run.js';
import { runImport } from '../import/run.js';
import { InputError, UsageError } from '../shell/input.js';
import { openInput } from '../shell/lines.js';
import { AdminClient } from './admin-client.js';
import { ImportSender } from './import-sender.js';
import { leftCount, pathOf, recordCount, refusalOf } from './text.js';

type SetEdit = Edit<string> & { readonly type: 'set' };

interface Line extends Readonly<Position> {
  /** Undefined: the line is invalid. */
  readonly edit?: SetEdit;
  /** Only for `--rest`. */
  readonly bytes: Uint8Array | undefined;
  /** Why `--missing` has not imported it, and what to print after its position. */
  left?: readonly [Reason, string];
}

type ValidLine = Line & { readonly edit: SetEdit };

export interface ImportFlags extends ClientFlags, Partial<RowFlags> {
  readonly keepUnknown?: true;
  readonly migrated?: Migrated;
  readonly missing?: true;
  readonly rest?: string;
  readonly triggers?: TriggerMode;
}

export interface ImportOptions extends MissingOptions {
  /** Of all lines. */
  readonly table?: string | undefined;
  /** Reads plain rows for that table. Default: the lines of an export. */
  readonly rows?: RowFlags | undefined;
  readonly keepsUnknown?: boolean | undefined;
  readonly migrated?: Migrated | undefined;
  /** A table with triggers needs it. */
  readonly triggers?: TriggerMode | undefined;
  /** Those of the app. */
  readonly tables?: readonly TableSummary[];
}

const maxBatch = { lines: 500, length: 256 << 10 };
const linesPerTurn = 50;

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
  const { keepUnknown: keepsUnknown, missing: isMissingOnly, rest: restFile, triggers } = flags;
  const options = { table, rows, keepsUnknown, isMissingOnly, restFile, triggers, tables };
  const job = new RecordImport(client, { ...options, migrated: flags.migrated });
  // A pipe can be read only once.
  if (file !== '-' && statSync(file, { throwIfNoEntry: false })?.isFile()) {
    await job.check(openInput(file));
  }
  await runImport(job, file, restFile);
}

export class RecordImport implements ImportJob {
  readonly sender: ImportSender;
  private count = 0;
  private left = 0;
  /** The number of lines of presence, by their tables. */
  private readonly presence = new Map<string, number>();
  private readonly tables: ReadonlyMap<string, TableSummary>;
  private readonly rest: Rest;
  private batchLines = maxBatch.lines;
  private last: Line | undefined;
  private plainRows: PlainRows | undefined;
  private readonly position = firstPosition();

  constructor(
    private readonly client: AdminClient,
    private readonly options: ImportOptions = {},
  ) {
    this.tables = new Map(options.tables?.map((table) => [table.name, table]));
    this.sender = new ImportSender(client, options.triggers);
    this.rest = new Rest(options.restFile, () => this.plainRows?.preamble);
  }

  get summary(): string {
    const left = this.options.isMissingOnly ? leftCount(this.left) : '';
    return `Imported ${recordCount(this.count)}${left}${this.rest.summary}`;
  }

  get notes(): readonly string[] {
    const presence = Array.from(this.presence, ([table, count]) => {
      const isCounted = this.options.triggers === 'none' && this.tables.get(table)?.triggers;
      const advice = isCounted ? ' Correct the totals in which triggers have counted them.' : '';
      return `Skipped ${recordCount(count)} of presence in ${table}.${advice}`;
    });
    const triggers = this.sender.report(this.options.tables ?? []);
    return [...triggers, ...presence, ...this.rest.notes];
  }

  get isEmpty(): boolean {
    return this.count + this.left + this.presence.size === 0;
  }

  /** Rejects with an InputError if `run` would stop at a line for its triggers or its shape. */
  async check(input: AsyncIterable<Buffer>): Promise<void> {
    const { table, rows, triggers, tables = [] } = this.options;
    const mayStop = (each: TableSummary): boolean =>
      each.lastMigration !== undefined || (each.triggers !== undefined && triggers === undefined);
    if (rows !== undefined || !tables.some(mayStop)) return;
    const position = firstPosition();
    for await (const record of validRecords(exportLines(input, table, position))) {
      try {
        this.admits(record);
      } catch (cause) {
        const text = `${describeLine(position.line, position.row)}: ${errorMessage(cause)}`;
        throw new InputError(`${stripControlChars(text)}\nNothing is imported.`, { cause });
      }
    }
  }

  run(input: AsyncIterable<Buffer>): Promise<void> {
    return this.rest.run({
      summary: () => this.summary,
      lastLine: () => this.last && describeLine(this.last.lastLine, this.last.row),
      work: () => this.sendAll(input),
    });
  }

  private async sendAll(input: AsyncIterable<Buffer>): Promise<void> {
    const batches = this.batchesOf(await this.sourceOf(input));
    for (let batch = await batches.next(); !batch.done;) {
      // Read the next batch while the node works. Its error counts only after this batch.
      const next = batches.next();
      next.catch(() => undefined);
      try {
        await this.send(batch.value.filter((line): line is ValidLine => line.edit !== undefined));
      } finally {
        for (const { line, row, left, bytes } of batch.value) {
          if (left) this.rest.add(left[0], `${describeLine(line, row)}: ${left[1]}`, bytes);
        }
      }
      batch = await next;
    }
  }

  private async sourceOf(input: AsyncIterable<Buffer>): Promise<AsyncIterable<FileRow>> {
    const { table, rows } = this.options;
    if (rows === undefined || table === undefined) return exportLines(input, table, this.position);
    const schema = await this.client.ask({ type: 'schema', table });
    const storedOf = async (key: string): Promise<unknown> => {
      // The write that follows reports a forbidden key or a silent cluster.
      const row = await this.client.ask({ type: 'get', table, key }).catch(() => null);
      return row && parseRecord(row.record);
    };
    this.plainRows = new PlainRows(schema, rows, this.position, storedOf);
    return this.plainRows.read(input);
  }

  private async send(lines: ValidLine[]): Promise<void> {
    while (lines.length > 0) {
      const edits = lines.slice(0, 2 * this.batchLines).map(({ edit }) => edit);
      const {
        count,
        skipped = [],
        different = [],
        refused = [],
        error,
      } = await this.sender.send(edits);
      this.pace(count === edits.length);
      this.count += count - skipped.length - refused.length;
      this.left += skipped.length;
      for (const at of different) {
        const line = lines[at] as ValidLine;
        line.left = ['different', nameOf(line)];
      }
      for (const [at, refusal] of refused) this.onRefused(lines[at] as ValidLine, refusal);
      this.last = lines.splice(0, count).at(-1) ?? this.last;
      if (error !== undefined) this.onRefused(lines.shift() as ValidLine, error);
    }
  }

  /** Throws an InputError, unless the import goes on. */
  private onRefused(line: ValidLine, error: ErrorFields): void {
    const { plainRows } = this;
    const refusal = plainRows ? rowRefusalOf(error, line.edit, plainRows) : refusalOf(error);
    const text = `${nameOf(line)}: ${refusal}`;
    if (!this.options.isMissingOnly || stoppingCodes.includes(error.code)) {
      throw new InputError(`${describeLine(line.line, line.row)}: ${text}`);
    }
    line.left = ['refused', text];
    this.last = line;
  }

  /** A leader ends a batch when its time is over, and the rest is sent and parsed again. */
  private pace(isComplete: boolean): void {
    const lines = Math.ceil(this.batchLines * (isComplete ? 1.05 : 0.75));
    this.batchLines = Math.min(lines, maxBatch.lines);
  }

  /** Before it throws for a line, it yields all earlier ones. */
  private async *batchesOf(source: AsyncIterable<FileRow>): AsyncGenerator<Line[], void> {
    const batch: Line[] = [];
    let length = 0;
    try {
      for await (const row of source) {
        const line = this.lineOf(row);
        if (line === null) continue;
        const size = sizeOf(line);
        if (batch.length >= this.batchLines || length + size > maxBatch.length) {
          yield batch.splice(0);
          length = 0;
        }
        // The request that is under way needs turns to send its body.
        if (batch.length % linesPerTurn === 0) await nextTurn();
        batch.push(line);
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

  /** Null: it is a record of presence, which no node would ever delete. */
  private lineOf(given: FileRow): Line | null {
    const { line, lastLine, row } = this.position;
    const bytes = this.options.restFile === undefined ? undefined : given.bytes();
    const refused = (cause: unknown): Line => {
      if (!this.options.isMissingOnly) throw cause;
      const left = ['refused', stripControlChars(errorMessage(cause))] as const;
      return { line, lastLine, row, bytes, left };
    };
    let read: ExportedRecord;
    try {
      read = given.read();
    } catch (cause) {
      return refused(cause);
    }
    const { table = this.options.table ?? '' } = read;
    if (!this.admits(read)) {
      this.presence.set(table, (this.presence.get(table) ?? 0) + 1);
      return null;
    }
    try {
      return { line, lastLine, row, bytes, edit: this.editOf(table, read) };
    } catch (cause) {
      return refused(cause);
    }
  }

  /** False: it is a record of presence. Its InputError also stops an import with `--missing`. */
  private admits(record: ExportedRecord): boolean {
    const { table: named, rows, triggers, migrated } = this.options;
    const table = this.tables.get(record.table ?? named ?? '');
    // The leader refuses it, and names the tables.
    if (table === undefined) return true;
    if (table.hasPresence && presenceKey.test(record.key)) return false;
    requireTriggerMode(table, triggers);
    if (rows === undefined) requireShape(table, record, migrated);
    return true;
  }

  private editOf(table: string, { key, record: value, triggered }: ExportedRecord): SetEdit {
    const { keepsUnknown, isMissingOnly, triggers } = this.options;
    const record = JSON.stringify(toTagged(value));
    requireRoom(record, 'a record');
    const isTriggered = (triggers === 'all' && triggered) || undefined;
    const edit = { type: 'set', table, key, record, keepsUnknown, isTriggered } as const;
    return isMissingOnly ? { ...edit, ifRevision: 0, skipsExisting: true } : edit;
  }
}

/** Ignores each fault of the input, which the import itself reports. */
async function* validRecords(rows: AsyncIterable<FileRow>): AsyncGenerator<ExportedRecord> {
  try {
    for await (const row of rows) {
      try {
        yield row.read();
      } catch {
        continue;
      }
    }
  } catch {
    return;
  }
}

function sizeOf({ edit, bytes }: Line): number {
  const sent = edit ? edit.table.length + edit.key.length + edit.record.length : 0;
  return Math.max(sent, bytes?.length ?? 0);
}

function nameOf({ edit }: ValidLine): string {
  return pathOf(edit).slice(0, 200);
}

function rowRefusalOf(error: ErrorFields, edit: SetEdit, rows: PlainRows): string {
  const text = stripControlChars(error.message);
  if (error.code === adminCodes.unknownField) {
    return `${text}. See --rename, --ignore and --keep-unknown`;
  }
  if (error.code !== codes.invalid) return refusalOf(error);
  const record = JSON.parse(edit.record) as Fields;
  const [remedy = 'Correct the row, or see --types, --rename and --ignore'] = Object.entries(record)
    .filter(([field]) => text.includes(`: ${field}: `) || text.includes(`; ${field}: `))
    .flatMap(([field, value]) => rows.remedyOf(field, value) ?? []);
  return `${text}. ${remedy}`;
}
