/**
 * The records of an app in past data. Only the program has the schemas, defaults and indexes, so
 * records are read as they were stored, and only the tables that have records are known.
 */
import { setImmediate } from 'node:timers/promises';
import { adminCodes, recordText } from '../../../data/app/admin/internal.js';
import type {
  ExportedRows,
  ListOptions,
  Row,
  Rows,
  TableSummary,
} from '../../../data/app/admin/internal.js';
import {
  decodeRecord,
  decodeTriggers,
  keyOfText,
  lastPassed,
  ownKeys,
  textOfKey,
  timersTable,
  withTimers,
} from '../../../data/app/internal.js';
import type { MigrationProgress } from '../../../data/app/internal.js';
import { AppError } from '../../../data/app/index.js';
import { withPast } from '../../../data/archive/internal.js';
import { errorMessage } from '../../../errors.js';
import type { Range, Records, StoredRecord } from '../../../data/store/internal.js';
import {
  allKeys,
  areKeysOfApp,
  intersect,
  keyAfter,
  keyOf,
  revisionOf,
  withPrefix,
} from '../../../data/store/internal.js';
import type { RecordReader } from '../app/reader.js';
import type { Place } from '../app/text.js';
import { InputError } from '../shell/input.js';
import { loginTables } from '../export/secret-tables.js';
import type { Selection } from '../export/selection.js';
import { prefixesOf } from '../export/selection.js';
import { printNote } from './flags.js';
import { PastProgress } from './progress.js';

const page = { rows: 500, bytes: 256 << 10 };

/** The keys of rxraft come before all tables. */
const allTables: Range = { start: withPrefix('$').end, end: allKeys.end };

export class PastRecords implements RecordReader {
  /** The tables in the middle of a migration that no warning has named yet. */
  private readonly migrating = new Map<string, MigrationProgress>();
  private readonly progress = new PastProgress();

  constructor(
    private readonly keys: Records,
    private readonly revision: number,
    private readonly signal: AbortSignal,
    /** The tables that are secret at a later moment. */
    private readonly laterSecrets: () => Promise<string[]> = async () => [],
  ) {
    this.progress.begin(keys);
    for (const [table, progress] of this.progress.byTable) {
      if (progress.next !== null) this.migrating.set(table, progress);
    }
  }

  async tables(): Promise<TableSummary[]> {
    return [...this.names(), timersTable].map((name) => ({
      name,
      count: this.keys.count(this.rangeOf(`${name}/`)),
      indexes: [],
    }));
  }

  async get({ table, key }: Place): Promise<Row | null> {
    const stored = this.keys.get(this.rangeOf(`${table}/`).start + keyOfText(key));
    return stored && rowOf(stored, this.progress);
  }

  async list(prefix: string, options: ListOptions): Promise<Rows> {
    const range = this.rangeOf(prefix);
    return { rows: await this.firstRows(range, options), total: this.keys.count(range) };
  }

  async *export(selection: Selection): AsyncGenerator<ExportedRows> {
    const { revision } = this;
    const ranges = prefixesOf(selection).map((prefix) => this.rangeOf(prefix));
    const total = ranges.reduce((sum, range) => sum + this.keys.count(range), 0);
    for (const range of ranges) {
      for (let rows = await this.firstRows(range, {}); rows.length > 0;) {
        yield { rows, total, revision };
        const { table, key } = rows.at(-1) as Row;
        rows = await this.firstRows(range, { after: `${table}/${key}` });
      }
    }
    yield { rows: [], total, revision };
  }

  async secretTables(): Promise<string[]> {
    return [...secretTablesIn(this.keys, this.names()), ...(await this.laterSecrets())];
  }

  async tablesWithTriggers(): Promise<string[]> {
    return decodeTriggers(this.keys.get(ownKeys.triggers)).map(({ table }) => table);
  }

  private async firstRows(range: Range, options: ListOptions): Promise<Row[]> {
    const { after, isReversed = false, limit = page.rows } = options;
    // Ctrl-C and the progress line need a turn of the event loop.
    await setImmediate(undefined, { signal: this.signal });
    const key = keyOfText(after ?? '');
    const rest = isReversed ? { ...range, end: key } : { ...range, start: keyAfter(key) };
    const rows: Row[] = [];
    let bytes = 0;
    for (const record of this.keys.scan(after === undefined ? range : rest, isReversed)) {
      rows.push(rowOf(record, this.progress));
      bytes += record.length;
      if (rows.length >= Math.min(limit, page.rows) || bytes > page.bytes) break;
    }
    return rows;
  }

  private *names(): Generator<string> {
    for (let { start } = allTables; ;) {
      const [record] = this.keys.heads.scan({ ...allTables, start });
      if (record === undefined) return;
      const [name = ''] = keyOf(record).split('/', 1);
      yield textOfKey(name);
      start = withPrefix(`${name}/`).end;
    }
  }

  /** Throws for an unknown table, and warns of one that a migration has changed in part. */
  private rangeOf(prefix: string): Range {
    const range = withPrefix(keyOfText(prefix));
    if (prefix.startsWith(`${timersTable}/`)) return range;
    if (prefix.includes('/')) this.requireTable(prefix.slice(0, prefix.indexOf('/')));
    for (const [table, { names }] of this.migrating) {
      if (!table.startsWith(prefix) && !prefix.startsWith(`${table}/`)) continue;
      this.migrating.delete(table);
      printNote(
        `Warning: ${table} was in the middle of the migration ${names.at(-1) ?? ''}, so it may ` +
          'have records of the old and the new shape. To avoid that, choose another --at.',
      );
    }
    return intersect(range, allTables);
  }

  private requireTable(name: string): void {
    const [record] = this.keys.heads.scan(withPrefix(keyOfText(`${name}/`)));
    if (record !== undefined && !name.startsWith('$')) return;
    const text =
      `there is no table ${JSON.stringify(name.slice(0, 64))} with records at this moment: check ` +
      `the name, or choose another --at. The data has ${[...this.names()].join(', ') || 'none'}`;
    throw new AppError(adminCodes.missing, text);
  }
}

/** A table can become secret after `--at`, so the newest data decides, too. */
export async function newestSecretTables(from: string, signal: AbortSignal): Promise<string[]> {
  try {
    return await withPast(from, { signal }, async ({ store: { keys }, point }) => {
      const tables = await new PastRecords(keys, point.revision, signal).secretTables();
      // A table of a login that is empty today may have had records.
      return keys.get(ownKeys.secrets) === null ? [...tables, loginTables] : tables;
    });
  } catch (cause) {
    const text = "only the newest data says which tables are secret, and it can't be read";
    throw new InputError(`${text}: name the tables that you need. ${errorMessage(cause)}`, {
      cause,
    });
  }
}

/** Data of 0.4 has the tables of a login, but no list of secret tables. So those count by name. */
function secretTablesIn(keys: Records, tables: Iterable<string>): string[] {
  if (!areKeysOfApp(keys)) return [];
  const stored = decodeRecord(keys.get(ownKeys.secrets)) as string[] | undefined;
  return withTimers(stored ?? [...tables].filter((name) => name.startsWith(loginTables)));
}

export function rowOf(stored: StoredRecord, { byTable }: PastProgress): Row {
  const path = textOfKey(keyOf(stored));
  const table = path.slice(0, path.indexOf('/'));
  const key = path.slice(table.length + 1);
  return {
    table,
    key,
    record: recordText(decodeRecord(stored)),
    revision: revisionOf(stored),
    migrated: lastPassed(byTable.get(table), key),
    fault: null,
  };
}
