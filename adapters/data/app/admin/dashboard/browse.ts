/** Reads one page of a table, in the order of its keys or of an index. */
import type { BrowseRequest, Cursor, PageAnswer, Sheet } from '../../../../node/server/internal.js';
import type { Identity } from '../../../../node/rpc/internal.js';
import { includes as includesRole } from '../../../../node/server/internal.js';
import type { Key, Range, StoredRecord } from '../../../store/internal.js';
import {
  allKeys,
  contains,
  intersect,
  keyAfter,
  keyOf,
  revisionOf,
  withPrefix,
} from '../../../store/internal.js';
import type { AppState } from '../../data/app-state.js';
import { entriesOf } from '../../data/entries.js';
import type { IndexLayout, TableLayout } from '../../data/layout.js';
import { keyOfText, textOfKey, timersTable } from '../../data/layout.js';
import { unreadinessOf } from '../../data/notices.js';
import { Reader, stepBytes } from '../../data/reader.js';
import { rowOf } from '../../data/selection.js';
import { pendingWork } from '../../data/work.js';
import { AppError, codes } from '../../wire/errors.js';
import { queueOf } from '../../leader/background/timer-queue.js';
import { nodeTimes } from '../../wire/time-limits.js';
import { adminCodes } from '../errors.js';
import { rangesOf, summariesOf } from '../reads.js';
import { refuseSecrets } from '../secret-rights.js';
import type { Entry } from './cells.js';
import { decodedBytes, recordCells, timerCells } from './cells.js';
import { searchIndex } from './search.js';

interface Search {
  readonly table: TableLayout;
  readonly index: IndexLayout | null;
  readonly ranges: readonly Range[];
  /** A record can have several entries in the range. Only its first becomes a row. */
  readonly hasRepeats: boolean;
}

/** A page ends at the first of them. Each open dashboard repeats this work every second. */
const page = { rows: 50, bytes: 512 << 10, entries: 2500 };
/** A value in an index can be as long as a record. */
const maxPlaceLength = 4096;

/** Throws an AppError. */
export function browse(state: AppState, request: BrowseRequest, who: Identity): PageAnswer {
  const sheet: Sheet = {
    tables: summariesOf(state, who),
    queues: mayReadAll(who, timersTable) ? queuesOf(state) : null,
    ...(mayReadTimers(state, who) && { work: pendingWork(state) }),
    canWrite: includesRole(who.role, 'write'),
    isAdmin: includesRole(who.role, 'admin') && who.prefixes.length === 0,
    columns: [],
    rows: [],
    total: null,
    next: null,
  };
  const text = who.prefixes.length === 0 ? '' : `You may read only ${who.prefixes.join(', ')}`;
  if (request.table === '') return { outcome: 'done', text, sheet };
  try {
    const search = searchOf(state, request, who);
    const { table, ranges, hasRepeats } = search;
    const { entries, next } = readPage(state, search, request);
    const cells =
      table.name === timersTable ? timerCells(entries, state) : recordCells(table, entries);
    const total = hasRepeats
      ? null
      : ranges.reduce((sum, range) => sum + state.mapOf(range.start).count(range), 0);
    return { outcome: 'done', text, sheet: { ...sheet, ...cells, total, next } };
  } catch (error) {
    if (error instanceof AppError) return { outcome: 'refused', text: error.message, sheet };
    throw error;
  }
}

function mayReadAll({ prefixes }: Identity, table: string): boolean {
  return prefixes.length === 0 || prefixes.some((prefix) => `${table}/`.startsWith(prefix));
}

function mayReadTimers({ secrets }: AppState, who: Identity): boolean {
  const refusal = refuseSecrets(secrets, who, withPrefix(`${timersTable}/`));
  return refusal === null && mayReadAll(who, timersTable);
}

function queuesOf(state: AppState): Sheet['queues'] {
  const reader = new Reader(state);
  const queues = ['failed', 'command', 'task', 'cron'] as const;
  return Object.fromEntries(queues.map((queue) => [queue, queueOf(reader, queue).count()]));
}

function searchOf(state: AppState, request: BrowseRequest, who: Identity): Search {
  const invalid = (text: string): AppError => new AppError(codes.invalid, text);
  const table = state.tables.get(request.table);
  if (table === undefined) throw invalid(`this node has no table ${request.table}`);
  const refusal = refuseSecrets(state.secrets, who, withPrefix(table.prefix));
  if (refusal !== null) throw new AppError(adminCodes.forbidden, refusal);
  if (request.index === '') {
    const ranges = rangesOf(state, table.prefix + (request.values[0] ?? ''), who);
    return { table, index: null, ranges, hasRepeats: false };
  }
  // Its counts and cursors would tell of the other records.
  if (!mayReadAll(who, table.name)) {
    throw invalid(`an index needs the right to all of ${table.prefix}: search by key`);
  }
  const index = table.indexes.find(({ name }) => name === request.index);
  if (index === undefined)
    throw invalid(`this node has no index ${request.index} of ${table.name}`);
  if (state.indexes.filling.has(index)) {
    throw new AppError(codes.unavailable, `this node ${unreadinessOf(state) ?? ''}`);
  }
  const { range, fixedFields } = searchIndex(state.store.derived, index, request.values);
  const hasRepeats = index.list !== undefined && index.fields.includes(index.list, fixedFields);
  return { table, index, ranges: [range], hasRepeats };
}

function readPage(
  state: AppState,
  search: Search,
  request: BrowseRequest,
): { entries: Entry[]; next: Cursor | null } {
  const { table, index, hasRepeats } = search;
  const { length: prefixLength } = (index ?? table).prefix;
  const entries: Entry[] = [];
  const spent = { bytes: 0, entries: 0, read: 0 };
  const isLate = state.store.keys.beginStep?.(nodeTimes.stepMs);
  let next: Cursor | null = null;
  for (const found of scan(state, search, request)) {
    const isFull = entries.length === page.rows || spent.bytes > page.bytes;
    if (isFull || spent.entries > page.entries || spent.read > stepBytes) return { entries, next };
    if (next !== null && isLate?.()) return { entries, next };
    const place = keyOf(found);
    const id = place.slice(index === null ? prefixLength : revisionOf(found));
    const stored = state.store.keys.get(table.prefix + id) as StoredRecord;
    const key = textOfKey(id);
    // Without the prefix, because a deploy may renumber the indexes.
    next = { key, place: place.slice(prefixLength, prefixLength + maxPlaceLength) };
    spent.bytes += place.length + (hasRepeats ? stored.length : decodedBytes(table, stored));
    const places = hasRepeats ? placesOf(state, search, id) : [place];
    spent.read += stored.length;
    spent.entries += places.length;
    const matches = places.filter((each) => search.ranges.some((range) => contains(range, each)));
    if (matches.sort().at(request.isReversed ? -1 : 0) === place) entries.push([key, stored]);
  }
  return { entries, next: null };
}

function* scan(
  state: AppState,
  search: Search,
  { after, isReversed }: BrowseRequest,
): Generator<StoredRecord> {
  const { ranges } = search;
  const place = after && wholePlace(state, search, after);
  const rest = place === null ? {} : isReversed ? { end: place } : { start: keyAfter(place) };
  for (const range of isReversed ? [...ranges].reverse() : ranges) {
    yield* state.mapOf(range.start).scan(intersect(range, { ...allKeys, ...rest }), isReversed);
  }
}

function wholePlace(state: AppState, search: Search, { key, place }: Cursor): Key {
  const start = (search.index ?? search.table).prefix + place;
  if (place.length < maxPlaceLength) return start;
  return placesOf(state, search, keyOfText(key)).find((each) => each.startsWith(start)) ?? start;
}

/** The keys of a record's entries in the index. */
function placesOf({ store }: AppState, { table, index }: Search, id: Key): Key[] {
  if (index === null) return [];
  return entriesOf(index, id, rowOf(table, store.keys.get(table.prefix + id))).map(
    ({ key }) => key,
  );
}
