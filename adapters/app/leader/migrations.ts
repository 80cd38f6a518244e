/**
 * Migrates records in batches. Each batch stores its progress in its own transaction, so each
 * record is migrated once. Meanwhile no command or query uses the table.
 */
import type { Observable } from 'rxjs';
import { defer, EMPTY, merge, switchMap, timer } from 'rxjs';
import { promiseOf } from '../../clock/virtual-time.js';
import { errorMessage } from '../../errors.js';
import { atDeadlines } from '../../key-value/deadlines.js';
import type { NodeView } from '../../replica/node-view.js';
import type { MigrationProgress } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import { Table } from '../data/database.js';
import type { TableLayout } from '../data/layout.js';
import { ownKeys } from '../data/layout.js';
import type { Runtime } from '../runtime.js';
import { synchronous } from '../schema.js';
import { plainValues } from '../users.js';
import type { Chain } from './chain.js';
import type { Draft } from './draft.js';

/** A batch ends at the first of them. */
const batch = { records: 500, bytes: 256 << 10, cost: 5000 };
const retryMs = 10_000;

export function migrateTables<S>(
  { state, report }: Runtime,
  node: NodeView<S>,
  chain: Chain,
): Observable<never> {
  const tables = [...state.tables.values()].filter(({ migrations }) => migrations.length > 0);
  const pause = (error: Error | null): Observable<0> => {
    if (error === null) return EMPTY;
    report(error, 'a migration');
    return timer(retryMs, node.scheduler);
  };
  const migrate = (table: TableLayout): Observable<never> => {
    const isOpen = (): boolean =>
      state.obstacleOf(table) !== null && !state.missingMigration(table);
    const work = (draft: Draft): Error | null => (isOpen() ? migrateBatch(draft, table) : null);
    const step$ = defer(() =>
      promiseOf<Error | null>((receiver) => chain.run(work, receiver), node.scheduler),
    );
    return atDeadlines(node, {
      next: () => (isOpen() ? 0 : Infinity),
      now: state.now,
      onDue: () => step$.pipe(switchMap(pause)),
    });
  };
  return merge(...tables.map(migrate));
}

/** Returns the failure, if there is one: it counts only if the state was the committed one. */
function migrateBatch(draft: Draft, layout: TableLayout): Error | null {
  const progressKey = ownKeys.migrations + layout.name;
  const stored = decodeRecord(draft.get(progressKey)) as MigrationProgress | undefined;
  const { names, next } = stored ?? { names: [], next: null };
  const place = names.length - Number(next !== null);
  const [name, migrate] = layout.migrations[place] ?? [];
  if (name === undefined || migrate === undefined) return null;
  // Only the last migration leads to the shape of the schema.
  const isLast = place === layout.migrations.length - 1;
  const indexes = layout.indexes.map((index) => ({ ...index, isUnique: false }));
  const table = new Table(
    draft,
    isLast ? { ...layout, isMigrating: true } : { ...layout, schema: null, indexes },
  );
  const keys = table
    .range({ gte: next ?? '' })
    .take(batch.records + 1)
    .keys();
  const maxCost = draft.cost + batch.cost;
  let done = 0;
  try {
    draft.run('a migration', Infinity, () => {
      for (const key of keys.slice(0, batch.records)) {
        const record = synchronous(migrate(table.get(key) as never, key), 'a migration');
        if (record === null) table.delete(key);
        else table.set(key, record);
        done += 1;
        if (draft.bytes > batch.bytes || draft.cost > maxCost) break;
      }
    });
  } catch (cause) {
    const where = `${name} of ${layout.name}, at the key ${JSON.stringify(keys[done] ?? '')}`;
    return new Error(`${where}: ${errorMessage(cause)}. Correct it, and restart`, { cause });
  }
  const progress = { names: [...names.slice(0, place), name], next: keys[done] ?? null };
  draft.put(progressKey, plainValues.encode(progress satisfies MigrationProgress));
  return null;
}
