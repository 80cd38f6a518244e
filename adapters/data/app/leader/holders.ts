/**
 * The records of presence, on the leader. Their keys begin with the random id of their holder, a
 * running node. The holder renews one key for all of them. When it stops that, they are deleted.
 */
import type { Observable } from 'rxjs';
import {
  catchError,
  EMPTY,
  exhaustMap,
  expand,
  from,
  ignoreElements,
  interval,
  map,
  mergeMap,
  scan,
  tap,
} from 'rxjs';
import {
  intersect,
  keyAfter,
  keyOf,
  revisionOf,
  TimeSlice,
  withPrefix,
} from '../../store/internal.js';
import type { NodeView } from '../../../node/replica/internal.js';
import type { Key } from '../../store/internal.js';
import { decodeRecord } from '../data/app-state.js';
import { databaseOf, Table } from '../data/database.js';
import { ownKeys, textOfKey } from '../data/layout.js';
import type { App } from '../model/define.js';
import { AppError, codes, isUnavailable } from '../wire/errors.js';
import { procedureOf } from '../model/procedures.js';
import type { Runtime } from '../run/runtime.js';
import { parseInput, synchronous } from '../model/schema.js';
import { presenceTimes } from '../wire/time-limits.js';
import { plainValues } from '../model/users.js';
import type { TransactionPipeline } from './pipeline.js';
import type { Draft } from './draft.js';

/** The name of a call that renews or deletes. One that writes has the presence's name after it. */
export const presenceCall = '$presence ';

/** The form of their keys: a `randomId`, and a number. */
export const presenceKey = /^[\da-z]{1,7}(-[\da-z]{1,7}){2}\.\d+$/;

/** Without `record`, it only renews. */
export interface PresenceInput {
  readonly holder: string;
  readonly record?: { readonly table: string; readonly key: string };
  readonly input?: Uint8Array;
}

/** Counting checks, and not time, spares the holders when the leader itself was blocked. */
const maxMissed = 4;
const recordsPerStep = 250;
/** A trigger that refuses a delete does so at each check. */
const checksPerReport = 60;

/** Call it within `draft.run`. */
export function runPresence(
  app: App,
  draft: Draft,
  call: string,
  user: unknown,
  given: PresenceInput,
): void {
  const { holder, record, input } = given;
  const tables = new Set(tablesOf(draft, ownKeys.holders + holder));
  if (record !== undefined) {
    const { table, key } = record;
    if (input === undefined) return deleteRecord(draft, table, key);
    const presence = procedureOf(app, call.slice(presenceCall.length));
    if (presence?.table !== table) throw new AppError(codes.notFound, 'the leader lacks it');
    const db = databaseOf(draft) as Record<string, Table>;
    const parsed = parseInput(presence.input, plainValues.decode(input));
    db[table]?.set(
      key,
      synchronous(presence.run({ db, user, now: draft.now }, parsed), 'a presence'),
    );
    tables.add(table);
  }
  draft.put(ownKeys.holders + holder, plainValues.encode([...tables]));
}

type Holders = ReadonlyMap<Key, { readonly revision: number; readonly missed: number }>;

export function expireHolders(
  { state, report }: Runtime,
  { scheduler }: NodeView,
  pipeline: TransactionPipeline,
): Observable<never> {
  const check = (before: Holders): Holders => {
    const records = state.store.keys.scan(withPrefix(ownKeys.holders));
    return new Map(
      Array.from(records, (record) => {
        const [last, revision] = [before.get(keyOf(record)), revisionOf(record)];
        return [
          keyOf(record),
          { revision, missed: last?.revision === revision ? last.missed + 1 : 0 },
        ];
      }),
    );
  };
  const delete$ = (key: Key, revision: number, missed: number): Observable<Step> => {
    const step$ = (start: Key): Observable<Step> =>
      pipeline.commit$((draft) =>
        deleteSome(pipeline, draft, { key, revision, start }, new TimeSlice(scheduler)),
      );
    // The next check deletes the rest.
    return step$('').pipe(
      expand(({ next }) => (next === null ? EMPTY : step$(next))),
      tap(({ fault }) => {
        if (fault && missed % checksPerReport === maxMissed)
          report(fault, expiryName, { kind: 'presence' });
      }),
      catchError(() => EMPTY),
    );
  };
  return interval(presenceTimes.renewalMs, scheduler).pipe(
    scan(check, new Map()),
    map((holders) => [...holders].filter(([, { missed }]) => missed >= maxMissed)),
    exhaustMap((gone) =>
      from(gone).pipe(mergeMap(([key, { revision, missed }]) => delete$(key, revision, missed))),
    ),
    ignoreElements(),
  );
}

interface Step {
  /** The key at which the next step goes on. Null: this was the last one. */
  readonly next: Key | null;
  readonly fault?: unknown;
}

const expiryName = 'the expiry of a presence';

/** A record whose trigger throws stays, and so does its holder. */
function deleteSome(
  pipeline: TransactionPipeline,
  draft: Draft,
  { key, revision, start }: { key: Key; revision: number; start: Key },
  slice: TimeSlice,
): Step {
  const own = draft.get(key);
  if (own === null || revisionOf(own) !== revision) return { next: null };
  const holder = key.slice(ownKeys.holders.length);
  const ranges = tablesOf(draft, key)
    .map((table) => `${table}/${holder}.`)
    .sort()
    .map(withPrefix);
  for (const range of ranges.filter(({ end }) => start < end)) {
    const paths = draft.listSome(intersect(range, { ...range, start }), recordsPerStep).map(keyOf);
    const table = range.start.slice(0, range.start.indexOf('/'));
    let fault: unknown;
    for (const path of paths) {
      const work = { id: path, name: expiryName, isRepeated: false };
      try {
        pipeline.attempt(work, () =>
          deleteRecord(draft, table, textOfKey(path.slice(table.length + 1))),
        );
      } catch (error) {
        if (!isUnavailable(error)) fault = error;
      }
      if (draft.isLarge || slice.isOver || path === paths.at(-1))
        return { next: keyAfter(path), fault };
    }
  }
  if (ranges.every((range) => draft.count(range) === 0)) draft.write(key, null);
  return { next: null };
}

/** It needs no schema, so it works during a migration, and for a table that the leader lacks. */
function deleteRecord(draft: Draft, table: string, key: string): void {
  const layout = draft.state.tables.get(table) ?? {
    name: table,
    prefix: `${table}/`,
    schema: null,
    indexes: [],
    defaults: [],
    migrations: [],
  };
  new Table(draft, layout).delete(key);
}

function tablesOf(draft: Draft, key: Key): string[] {
  return (decodeRecord(draft.get(key)) as string[] | undefined) ?? [];
}
