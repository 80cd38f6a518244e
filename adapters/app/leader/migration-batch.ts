/**
 * Migrates the next records of a table. Each batch stores its progress in its own transaction, so
 * each record is migrated once. A batch that fails stores only its failure.
 */
import { errorMessage } from '../../errors.js';
import { digestOf } from '../../replica/index.js';
import { bytesPerKey, headBytes, keyOf, toBytes, withPrefix } from '../../store/index.js';
import { decodeRecord } from '../data/app-state.js';
import { Table } from '../data/database.js';
import type { MigrationFailure, MigrationProgress } from '../data/indexes.js';
import type { TableLayout } from '../data/layout.js';
import { keyOfText, ownKeys, textOfKey } from '../data/layout.js';
import type { Reader } from '../data/reader.js';
import { AppError, codes } from '../errors.js';
import { tooLongError } from '../runtime.js';
import { synchronous } from '../schema.js';
import { plainValues } from '../users.js';
import type { Chain } from './chain.js';
import type { Draft } from './draft.js';

/** `chain.admit` also ends a batch by its size and time. */
export const recordsPerBatch = 250;

/** With less, a slow migration would spend most of its time on commits. */
const batchMs = 40;

/** Fewer records say too little about the growth of their table. */
const minSample = 50;

export interface BatchOptions {
  readonly maxRecords: number;
  readonly isAnnounced: boolean;
  /** This leader has paused since the last failure. */
  readonly hasPaused: boolean;
}

/** It counts only when its transaction is applied. */
export type BatchResult =
  { readonly records: number } | { readonly failure: MigrationFailure; readonly error: Error };

export function migrateBatch(
  chain: Chain,
  draft: Draft,
  layout: TableLayout,
  { maxRecords, isAnnounced, hasPaused }: BatchOptions,
): BatchResult {
  const progressKey = ownKeys.migrations + layout.name;
  const store = (progress: MigrationProgress): void =>
    draft.put(progressKey, plainValues.encode(progress));
  const stored = decodeRecord(draft.get(progressKey)) as MigrationProgress | undefined;
  const { names, next, failure: earlier } = stored ?? { names: [], next: null };
  const place = names.length - Number(next !== null);
  const [own, migrate] = layout.migrations[place] ?? [];
  if (own === undefined || migrate === undefined) return { records: 0 };
  const name = `migration ${own} of ${layout.name}`;
  const code = codeOf(layout, place);
  const failures = earlier?.code === code ? earlier.count : 0;
  const fail = (
    kind: MigrationFailure['kind'],
    key: string,
    cause: unknown,
    count = failures + 1,
  ): BatchResult => {
    const failure = { kind, key, code, count };
    draft.undo();
    store({ names, next, failure });
    return { failure, error: errorAt(`${own} of ${layout.name}`, failure, cause) };
  };
  // A crash restarts the node, so a restart is no sign of a correction.
  if (earlier?.kind === 'crash' && failures > 0 && !hasPaused) {
    return fail('crash', earlier.key, new AppError(codes.aborted, 'it has crashed'), failures);
  }

  const table = new Table(draft, layoutAfter(layout, place));
  const { prefix } = layout;
  const keys = draft
    .listSome({ ...withPrefix(prefix), start: prefix + keyOfText(next ?? '') }, maxRecords)
    .map((record) => textOfKey(keyOf(record).slice(prefix.length)));
  const works = keys.map((key) => {
    const id = `m ${code} ${digestOfText(layout.prefix + key)}`;
    return { id, name, isRepeated: isAnnounced, key };
  });
  let records = 0;
  for (const work of chain.admit(draft, works, batchMs)) {
    const { key } = work;
    try {
      chain.attempt(work, () => {
        const old = decodeRecord(draft.get(layout.prefix + keyOfText(key)));
        const record = synchronous(migrate(old as never, key), 'a migration');
        if (record === null) table.delete(key);
        else table.set(key, record);
      });
    } catch (cause) {
      return fail(kindOf(cause, name), key, cause);
    }
    records += 1;
  }
  const last = keys[records - 1];
  const rest = last === undefined ? table.take(0) : table.after(last);

  // Before the first batch is stored, the old program can still return. So that one looks ahead.
  const looksAhead = next === null && records >= minSample;
  if (looksAhead || draft.room < 0) {
    const growth = draft.growth();
    const left = rest.count();
    const expected = growth * (1 + left / records);
    const free = draft.freeBytes + announcedBytes(draft);
    if ((looksAhead ? expected : growth) > Math.max(free, 0)) {
      return fail('full', keys[0] ?? '', fullError(draft.state, expected - free));
    }
  }
  store({ names: [...names.slice(0, place), own], next: rest.take(1).keys()[0] ?? null });
  return { records };
}

/** Only the last migration leads to the shape of the schema. */
function layoutAfter(layout: TableLayout, place: number): TableLayout {
  if (place === layout.migrations.length - 1) return { ...layout, isMigrating: true };
  const indexes = layout.indexes.map((index) => ({ ...index, isUnique: false }));
  return { ...layout, schema: null, indexes };
}

/** The digest of the name and the source text of a migration. */
export function codeOf({ migrations }: TableLayout, place: number): number {
  return digestOfText(String(migrations[place]));
}

function digestOfText(text: string): number {
  return digestOf(toBytes(keyOfText(text)));
}

function kindOf(error: unknown, name: string): MigrationFailure['kind'] {
  if (!(error instanceof AppError) || error.code !== codes.aborted) return 'error';
  return error.message === tooLongError(name).message ? 'loop' : 'crash';
}

/** They are free again after the batch. */
export function announcedBytes(reader: Reader): number {
  const records = reader.list(withPrefix(ownKeys.attempts), false, recordsPerBatch);
  return records.reduce((sum, { length }) => sum + length - headBytes + bytesPerKey, 0);
}

function fullError({ store }: Reader['state'], missingBytes: number): AppError {
  const neededBytes = Math.ceil(store.maxBytes + missingBytes);
  const text =
    `the store would be full: it needs a maxStateBytes above about ${neededBytes}, so delete ` +
    `other records, let the migration return less, ${store.remedy}`;
  return new AppError(codes.full, text);
}

function errorAt(name: string, { kind, key }: MigrationFailure, cause: unknown): Error {
  const advice = kind === 'full' ? '' : '. Correct it, and restart';
  const text = `${name}, at the key ${JSON.stringify(key)}: ${errorMessage(cause)}${advice}`;
  if (!(cause instanceof AppError)) return new Error(text, { cause });
  return Object.assign(new AppError(cause.code, text), { cause });
}
