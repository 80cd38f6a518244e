/** Answers `list` with the start of all tables, for the dashboards that older nodes serve. */
import { inspect } from 'node:util';
import { cellOf, listing, maxRows } from '../../../key-value/index.js';
import type { DataTable, Identity, PageAnswer, PageRequest } from '../../../server/index.js';
import type { Range, StoredRecord } from '../../../store/index.js';
import { allKeys, contains, keyOf, toBytes, valueOf } from '../../../store/index.js';
import type { AppState } from '../../data/app-state.js';
import { decodeRecord, onlyCommands } from '../../data/app-state.js';
import { keyOfText, timersTable } from '../../data/layout.js';
import { Reader } from '../../data/reader.js';
import type { Timer } from '../../leader/context.js';
import { timersOf } from '../../leader/context.js';
import type { Audit } from '../admin.js';
import { rangesOf } from '../reads.js';
import { maySeeSecrets } from '../secret-rights.js';
import { pollAudit } from './polls.js';

/** These limit the work of a request, which each page repeats every second. */
const maxDecodedBytes = 16 << 10;
const maxSearchedFailures = 5000;

const timerColumns = ['key', 'due', 'attempts', 'error', 'input'];

/** The prefix of the request is that of the keys in each table. Rights name `TABLE/KEY`. */
export function answerPage(
  state: AppState,
  request: PageRequest,
  who: Identity,
  audit: Audit,
): PageAnswer {
  if (request.type !== 'list') return { outcome: 'refused', text: onlyCommands };
  if (maySeeSecrets(who) && state.secrets.prefixIn(allKeys) !== undefined) {
    pollAudit(audit, request)(who, 'browse all tables', 'done');
  }
  const answer = state.tryRead(() => listTables(state, request.prefix, who));
  return answer ?? { outcome: 'refused', text: 'the node is loading its data' };
}

function listTables(state: AppState, keyPrefix: string, who: Identity): PageAnswer {
  const reader = new Reader(state);
  const tables = [...state.tables.values()].flatMap(({ name, prefix }): DataTable[] => {
    const ranges = rangesOf(state, prefix + keyPrefix, who);
    if (ranges.length === 0) return [];
    const total = ranges.reduce((sum, range) => sum + reader.count(range), 0);
    const records = ranges.flatMap((range) => reader.listSome(range, maxRows)).slice(0, maxRows);
    if (name !== timersTable) {
      return [{ name, columns: ['key', 'record'], rows: records.map(recordRow), total }];
    }
    const timers = { name: 'Timers and tasks', columns: timerColumns, total };
    return [...failures(reader, ranges), { ...timers, rows: records.map(timerRow) }];
  });
  return listing(tables, who);
}

/** The newest first. Among all timers, they would rarely be in the first rows. */
function failures(reader: Reader, ranges: readonly Range[]): DataTable[] {
  const keys = timersOf(reader)
    .byTime('failed')
    .reverse()
    .take(maxSearchedFailures)
    .keys()
    .map((key) => keyOfText(`${timersTable}/${key}`))
    .filter((key) => ranges.some((range) => contains(range, key)));
  const rows = keys.slice(0, maxRows).map((key) => timerRow(reader.get(key) as StoredRecord));
  const table = { name: 'Latest failures', columns: timerColumns, rows, total: keys.length };
  return rows.length === 0 ? [] : [table];
}

function recordRow(record: StoredRecord): string[] {
  const { length } = valueOf(record);
  return [
    keyCell(record),
    length > maxDecodedBytes ? `(${length} bytes)` : valueCell(decodeRecord(record)),
  ];
}

function timerRow(record: StoredRecord): string[] {
  const { queue, at, attempts, error = '', input } = decodeRecord(record) as Timer;
  const due = queue === 'failed' ? queue : valueCell(new Date(at));
  return [
    keyCell(record),
    due,
    String(attempts),
    error,
    input === undefined ? '' : valueCell(input),
  ];
}

function keyCell(record: StoredRecord): string {
  const key = keyOf(record);
  return cellOf(toBytes(key.slice(key.indexOf('/') + 1)));
}

function valueCell(value: unknown): string {
  return cellOf(Buffer.from(inspect(value, { breakLength: Infinity, compact: true })));
}
