/** Finds and counts records, in slices. */
import { Table } from '../data/database.js';
import { keyOfValue } from '../data/layout.js';
import type { Condition, Scan } from './filter.js';
import { matches, scansOf } from './filter.js';
import type { Models, Row } from './models.js';
import { byIndex, tableOf, withDefaults } from './models.js';

/** Work that yields between its slices. */
export type Sliced<Result> = Generator<void, Result, void>;

/** Runs all slices at once. */
export function complete<T>(slices: Sliced<T>): T {
  let step = slices.next();
  while (!step.done) step = slices.next();
  return step.value;
}

export interface View {
  readonly models: Models;
  /** Outside of a command, each slice has its own. */
  db: object;
  /** The writes of an open transaction, by model and id. Null: the record is deleted. */
  readonly pending?: Map<string, Map<string, Row | null>>;
}

export interface Search {
  readonly model: string;
  readonly where: readonly Condition[];
  readonly sortBy?: { readonly field: string; readonly direction: string } | undefined;
  readonly offset?: number | undefined;
  readonly limit?: number | undefined;
  /** No record up to this one matches, so a scan in the order of the search begins after it. */
  readonly after?: Row | undefined;
}

const sliceRecords = 500;

/**
 * The id breaks ties, so that the result does not depend on the index that is used. The filter and
 * the order see defaults. The result has none, so its digest is equal on all nodes during a deploy.
 */
export function* find(view: View, search: Search): Sliced<Row[]> {
  const { model, sortBy, offset = 0, limit = Infinity } = search;
  const sign = sortBy?.direction === 'desc' ? -1 : 1;
  const needed = offset + limit;
  let found: { readonly place: string; readonly row: Row }[] = [];
  const best = (): typeof found =>
    found.sort((a, b) => (a.place < b.place ? -sign : sign)).slice(0, needed);
  yield* visit(view, search, needed, (row) => {
    const place = keyOfValue(sortBy && row[sortBy.field]) + keyOfValue(row.id);
    const stored = view.pending?.get(model)?.get(row.id) ?? {
      ...Table.withoutDefaults(tableOf(view.db, model), row.id, row),
      id: row.id,
    };
    if (found.push({ place, row: stored }) > 2 * needed) found = best();
  });
  return best()
    .slice(offset)
    .map(({ row }) => row);
}

export function* findIds(view: View, { model, where }: Search): Sliced<string[]> {
  const ids: string[] = [];
  yield* visit(view, { model, where }, Infinity, ({ id }) => ids.push(id));
  return ids;
}

export function* count(view: View, search: Search): Sliced<number> {
  const { model, where } = search;
  if (where.length === 0 && !view.pending?.has(model)) return tableOf(view.db, model).count();
  return (yield* findIds(view, search)).length;
}

/** Visits each match once. A scan in the order of the search stops after `needed` matches. */
function* visit(
  view: View,
  search: Search,
  needed: number,
  onMatch: (row: Row) => void,
): Sliced<void> {
  const { model, where, sortBy, after } = search;
  const pending = view.pending?.get(model);
  const seen = new Set<string>();
  let read = 0;
  for (const written of pending?.values() ?? []) {
    const row = written && withDefaults(view.models[model], written);
    if (row && matches(row, where)) onMatch(row);
  }
  for (const { select, order } of planOf(view, search)) {
    let missing = (order.join() || 'id') === (sortBy?.field ?? 'id') ? needed : Infinity;
    let last: [string, Row] | undefined;
    if (after && missing < Infinity) last = [after.id, withDefaults(view.models[model], after)];
    for (let size = Math.min(Math.ceil(missing), sliceRecords); missing > 0; size = sliceRecords) {
      if (read >= sliceRecords) yield void (read = 0);
      const all = sortBy?.direction === 'desc' ? select(view.db).reverse() : select(view.db);
      const entries = (last ? all.after(...last) : all).take(size).entries();
      for (const [id, row] of entries) {
        if (pending?.has(id) || seen.has(id) || !matches(row, where)) continue;
        seen.add(id);
        missing -= 1;
        onMatch({ ...row, id });
      }
      read += entries.length;
      last = entries.at(-1);
      if (entries.length < size) break;
    }
  }
}

function planOf({ db, models }: View, { model, where, sortBy }: Search): Scan[] {
  const indexes = models[model]?.indexes ?? [];
  const order = indexes.find(({ fields }) => fields.join() === sortBy?.field)?.fields;
  const select: Scan['select'] = (from) =>
    order ? byIndex(tableOf(from, model), order) : tableOf(from, model);
  return scansOf(db, model, indexes, where) ?? [{ select, order: order ?? [] }];
}
