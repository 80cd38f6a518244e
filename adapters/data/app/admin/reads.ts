/** Reads records for an operator, as this node has them, whether they fit their schema or not. */
import type { SchedulerLike } from 'rxjs';
import {
  allKeys,
  FrozenRange,
  intersect,
  keyAfter,
  keyOf,
  revisionOf,
  TimeSlice,
  withPrefix,
} from '../../store/internal.js';
import { readableRanges } from '../../key-value/server/internal.js';
import type { Identity } from '../../../node/rpc/internal.js';
import type { Range, StoredRecord } from '../../store/internal.js';
import type { AppState } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import type { MigrationProgress } from '../data/indexes.js';
import { keyOfText, textOfKey, timersTable } from '../data/layout.js';
import { withDefaults } from '../data/rows.js';
import { AppError, codes } from '../wire/errors.js';
import { awaitedMigration, lastPassed } from '../leader/migrations/migration-progress.js';
import type { Runtime } from '../run/runtime.js';
import type { FoundRecord } from './checks.js';
import { faultOf, importFaultOf } from './checks.js';
import { adminCodes } from './errors.js';
import { recordText } from './record-text.js';
import { maySeeSecrets } from './secret-rights.js';

export interface TableSummary {
  readonly name: string;
  /** Of the records within the prefixes of the operator. */
  readonly count: number;
  /** The table is secret, and the operator is no admin. */
  readonly isLocked?: true;
  readonly lastMigration?: string;
  /** Those before `lastMigration`. */
  readonly earlierMigrations?: readonly string[];
  /** A presence keeps records in it. */
  readonly hasPresence?: true;
  /** Their names, if it has any. */
  readonly triggers?: readonly string[];
  readonly indexes: readonly {
    readonly name: string;
    readonly fields: readonly string[];
    readonly isUnique: boolean;
  }[];
}

export interface Row {
  readonly table: string;
  readonly key: string;
  /** Its `recordText`, with the defaults of the table. */
  readonly record: string;
  readonly revision: number;
  /** The last migration that it has passed, if any. */
  readonly migrated?: string | undefined;
  /** How it breaks the schema. In an export: why an import into an empty table would refuse it. */
  readonly fault: string | null;
}

export interface ListOptions {
  /** The `TABLE/KEY` of the last row of the previous page. */
  readonly after?: string | undefined;
  readonly isReversed?: boolean | undefined;
  readonly limit?: number | undefined;
}

export interface Rows {
  /** Empty: there are no more. */
  readonly rows: readonly Row[];
  /** Of all pages. */
  readonly total: number;
}

export interface ExportedRows extends Rows {
  readonly revision: number;
}

interface ReadingNode {
  readonly runtime: Runtime;
  readonly scheduler: SchedulerLike;
}

type Check = (found: FoundRecord) => string | null;

type Progress = ReadonlyMap<string, MigrationProgress>;

const page = { rows: 500, bytes: 256 << 10 };

/** The old records that all exports and watches of a node keep while writes replace them. */
const maxKeptBytes = 128 << 20;

/** For a prefix of `TABLE/KEY`. Timers are included only if it names their table. */
export function rangesOf({ secrets }: AppState, prefix: string, who: Identity): Range[] {
  const ranges = rangesWithSecrets(prefix, who);
  return maySeeSecrets(who) ? ranges : secrets.removeFrom(ranges);
}

function rangesWithSecrets(prefix: string, who: Identity): Range[] {
  const tables = { start: withPrefix('$').end, end: allKeys.end };
  return readableRanges(prefix, who)
    .map((range) => (prefix.startsWith(`${timersTable}/`) ? range : intersect(range, tables)))
    .filter(({ start, end }) => start < end);
}

export function summariesOf(state: AppState, who: Identity): TableSummary[] {
  return [...state.tables.values()].flatMap((table) => {
    const ranges = rangesWithSecrets(table.prefix, who);
    const indexes = table.indexes.map(({ name, fields, isUnique }) => ({ name, fields, isUnique }));
    if (ranges.length === 0) return [];
    const isLocked = !maySeeSecrets(who) && state.secrets.hasTable(table.name);
    const triggers = state.triggers.declared.filter((each) => each.table === table.name);
    // The leader may have a newer program than this node.
    const migrations = state.missingMigration(table)
      ? state.progressOf(table).names
      : table.migrations.map(([name]) => name);
    const lastMigration = migrations.at(-1);
    return {
      name: table.name,
      count: countOf(state, ranges),
      indexes,
      ...(isLocked && { isLocked }),
      ...(lastMigration !== undefined && { lastMigration }),
      ...(migrations.length > 1 && { earlierMigrations: migrations.slice(0, -1) }),
      ...(triggers.length > 0 && { triggers: triggers.map(({ name }) => name) }),
    };
  });
}

export function listRows(node: ReadingNode, ranges: readonly Range[], how: ListOptions): Rows {
  const { state } = node.runtime;
  const { after, isReversed = false, limit = page.rows } = how;
  const key = keyOfText(after ?? '');
  const rest = isReversed ? { ...allKeys, end: key } : { ...allKeys, start: keyAfter(key) };
  function* records(): Generator<StoredRecord> {
    for (const range of isReversed ? [...ranges].reverse() : ranges) {
      yield* state.store.keys.scan(after ? intersect(range, rest) : range, isReversed);
    }
  }
  const rows = firstRows(node, records(), Math.min(limit, page.rows));
  return { rows, total: countOf(state, ranges) };
}

/** Yields the records of one revision in slices, and then an empty page. Throws an AppError. */
export async function* exportRows(
  node: ReadingNode,
  ranges: readonly Range[],
  revision: number,
): AsyncGenerator<ExportedRows> {
  const { state } = node.runtime;
  const total = state.read(() => {
    requireOneShape(state, ranges);
    return countOf(state, ranges);
  });
  const { keys } = state.store;
  // A leader with a newer program can migrate a table while its frozen records are read.
  const progress = new Map(state.indexes.progress);
  const frozen = ranges.map((range) => new FrozenRange(keys, range, maxKeptBytes));
  const release = (): void => frozen.forEach((range) => range.release());
  const dropped = state.store.dropped$.subscribe(release);
  try {
    for (const range of frozen) {
      for (let records = state.read(() => nextOf(range)); records.length > 0;) {
        const rows = state.read(() => firstRows(node, records, page.rows, importFaultOf, progress));
        yield { rows, total, revision };
        await new Promise((resolve) => node.scheduler.schedule(resolve));
        records =
          rows.length < records.length
            ? records.slice(rows.length)
            : state.read(() => nextOf(range));
      }
    }
    yield { rows: [], total, revision };
  } finally {
    dropped.unsubscribe();
    release();
  }
}

function nextOf(range: FrozenRange): StoredRecord[] {
  try {
    return range.isRead ? [] : range.next(page.rows).map((record) => record.slice());
  } catch {
    throw new AppError(codes.limit, 'too much has changed since the export began: start it again');
  }
}

function requireOneShape(state: AppState, ranges: readonly Range[]): void {
  for (const [name, { next }] of state.indexes.progress) {
    const own = ranges.map((range) => intersect(range, withPrefix(`${name}/`)));
    if (state.tables.get(name)?.ignoresMigrations) continue;
    if (next === null || own.every(({ start, end }) => start >= end)) continue;
    const text = `a migration has changed only a part of ${name}: wait for it, or take a backup`;
    throw new AppError(adminCodes.conflict, text);
  }
}

/** As many as fit into a slice, and at least one. */
export function firstRows(
  { runtime: { state, runLimit }, scheduler }: ReadingNode,
  records: Iterable<StoredRecord>,
  limit: number = page.rows,
  check: Check = ({ table, record }) => faultOf(table, record),
  progress: Progress = state.indexes.progress,
): Row[] {
  const rows: Row[] = [];
  const stop = runLimit.watch('the schema of a table', () => {
    const slice = new TimeSlice(scheduler);
    let bytes = 0;
    for (const record of records) {
      rows.push(rowOf(state, record, check, progress));
      bytes += record.length;
      if (rows.length >= limit || bytes > page.bytes || slice.isOver) return;
    }
  });
  if (stop !== null) throw stop;
  return rows;
}

/** Records outlast the definition of their table. */
function rowOf(state: AppState, stored: StoredRecord, check: Check, progress: Progress): Row {
  const path = textOfKey(keyOf(stored));
  const table = path.slice(0, path.indexOf('/'));
  const layout = state.tables.get(table);
  const key = path.slice(table.length + 1);
  const migrated = layout?.ignoresMigrations ? undefined : lastPassed(progress.get(table), key);
  const awaited = layout && awaitedMigration(state, layout, key);
  if (awaited !== undefined) {
    // A migration gets it without the defaults.
    const record = recordText(decodeRecord(stored));
    const fault = `the record has its shape before the migration ${awaited}`;
    return { table, key, record, revision: revisionOf(stored), migrated, fault };
  }
  const value = layout ? withDefaults(layout, decodeRecord(stored)) : decodeRecord(stored);
  const record = recordText(value);
  const fault = layout
    ? check({ state, table: layout, key, record: value })
    : 'the app does not define this table';
  return { table, key, record, revision: revisionOf(stored), migrated, fault };
}

function countOf({ store }: AppState, ranges: readonly Range[]): number {
  return ranges.reduce((sum, range) => sum + store.keys.count(range), 0);
}
