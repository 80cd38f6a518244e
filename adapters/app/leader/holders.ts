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
} from 'rxjs';
import type { NodeView } from '../../replica/index.js';
import type { Key } from '../../store/index.js';
import { keyOf, revisionOf, withPrefix } from '../../store/index.js';
import type { AppState } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import { databaseOf, Table } from '../data/database.js';
import { keyOfText, ownKeys, textOfKey } from '../data/layout.js';
import type { App } from '../define.js';
import { AppError, codes } from '../errors.js';
import { procedureOf } from '../procedures.js';
import { parseInput, synchronous } from '../schema.js';
import { presenceTimes } from '../time-limits.js';
import { plainValues } from '../users.js';
import type { TransactionPipeline } from './pipeline.js';
import type { Draft } from './draft.js';

/** The name of a call that renews or deletes. One that writes has the presence's name after it. */
export const presenceCall = '$presence ';

/** Without `record`, it only renews. */
export interface PresenceInput {
  readonly holder: string;
  readonly record?: { readonly table: string; readonly key: string };
  readonly input?: Uint8Array;
}

/** Counting checks, and not time, spares the holders when the leader itself was blocked. */
const maxMissed = 4;
const recordsPerStep = 250;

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
  state: AppState,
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
  const delete$ = (key: Key, revision: number): Observable<boolean> => {
    const step$ = pipeline.commit$((draft) => deleteSome(draft, key, revision));
    // The next check deletes the rest.
    return step$.pipe(
      expand((hasMore) => (hasMore ? step$ : EMPTY)),
      catchError(() => EMPTY),
    );
  };
  return interval(presenceTimes.renewalMs, scheduler).pipe(
    scan(check, new Map()),
    map((holders) => [...holders].filter(([, { missed }]) => missed >= maxMissed)),
    exhaustMap((gone) =>
      from(gone).pipe(mergeMap(([key, { revision }]) => delete$(key, revision))),
    ),
    ignoreElements(),
  );
}

/** Returns whether more is left. */
function deleteSome(draft: Draft, key: Key, revision: number): boolean {
  const own = draft.get(key);
  if (own === null || revisionOf(own) !== revision) return false;
  for (const table of tablesOf(draft, key)) {
    const range = withPrefix(`${table}/${key.slice(ownKeys.holders.length)}.`);
    const keys = draft.listSome(range, recordsPerStep).map(keyOf);
    for (const each of keys) {
      if (!draft.isLarge) deleteRecord(draft, table, textOfKey(each.slice(table.length + 1)));
    }
    if (keys.length > 0) return true;
  }
  draft.write(key, null);
  return false;
}

/** It needs no schema, so it works during a migration, and for a table that the leader lacks. */
function deleteRecord(draft: Draft, table: string, key: string): void {
  const layout = draft.state.tables.get(table);
  if (layout === undefined) draft.write(`${table}/${keyOfText(key)}`, null);
  else new Table(draft, layout).delete(key);
}

function tablesOf(draft: Draft, key: Key): string[] {
  return (decodeRecord(draft.get(key)) as string[] | undefined) ?? [];
}
