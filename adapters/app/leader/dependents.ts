/**
 * Shows the trigger of a deleted user the records that were deleted with that user. Their own
 * triggers run first, and may need the user. So these records are put back, without any trigger,
 * while the user's trigger runs:
 *
 *     delete the membership, run its trigger
 *     delete the user, put the membership back, run the user's trigger, remove the membership
 */
import type { Key } from '../../store/index.js';
import { Table } from '../data/database.js';
import type { TableLayout } from '../data/layout.js';
import { WriteRefused } from '../wire/errors.js';
import type { Draft } from './draft.js';

export interface Dependent {
  readonly table: string;
  readonly key: string;
  /** As it was stored. */
  readonly record: unknown;
}

/** The records that were deleted with another one, by their stored keys. */
export type Dependents = ReadonlyMap<Key, Dependent>;

/** Throws what `run` throws, or a WriteRefused. The caller then undoes all writes. */
export function withDependents(draft: Draft, dependents: Dependents, run: () => void): void {
  const forEach = (write: (table: Table, dependent: Dependent) => void): void => {
    draft.withoutLimits(() => {
      for (const each of dependents.values()) write(plainTable(draft, each.table), each);
    });
    draft.generation += 1;
  };
  forEach((table, { key, record }) => table.set(key, record));
  const { length } = draft.writes;
  run();
  const changed = draft.changesAfter(length).find(({ key, after }) => after && dependents.has(key));
  if (changed !== undefined) {
    const { table } = dependents.get(changed.key) as Dependent;
    const text = `a trigger has changed a record of ${table} that is deleted with its user`;
    throw new WriteRefused('missing', `${text}: create another record instead`);
  }
  forEach((table, { key }) => table.delete(key));
}

/** Writes without a schema, a unique index, a cascade or a trigger. */
function plainTable(draft: Draft, name: string): Table {
  const layout = draft.state.tables.get(name) as TableLayout;
  return new Table(draft, {
    ...layout,
    schema: null,
    indexes: layout.indexes.map((index) => ({ ...index, isUnique: false })),
    beforeDelete: undefined,
    skipsTriggers: true,
  });
}
