/**
 * Shows the trigger of a deleted user the records that were deleted with that user. Their own
 * triggers run first, and may need the user. So these records are put back, without any trigger,
 * while the user's trigger runs:
 *
 *     delete the membership, run its trigger
 *     delete the user, put the membership back, run the user's trigger, remove the membership
 *
 * Each `db` caches the records that it has read, and drops that cache when `draft.generation`
 * changes. This file writes past those caches, so it raises the number after its writes.
 */
import type { Key } from '../../../store/internal.js';
import { decodeRecord } from '../../data/app-state.js';
import { Table } from '../../data/database.js';
import type { TableLayout } from '../../data/layout.js';
import { fieldOf, isSameRow } from '../../data/rows.js';
import type { Draft } from '../draft.js';

export interface Dependent {
  readonly table: string;
  readonly key: string;
  /** As it was stored. */
  readonly record: unknown;
  /** It refers to the user, or to another dependent. */
  readonly field: string;
}

export interface Deletion {
  /** The stored key of the user. */
  readonly key: Key;
  /** By their stored keys. */
  readonly dependents: ReadonlyMap<Key, Dependent>;
}

/**
 * `run` gets the keys that are put back, whose writes must fire no trigger. If it gives such a
 * record to another user, that record stays as a new one. If it throws, the caller undoes all.
 */
export function withDependents(
  draft: Draft,
  deletion: Deletion,
  run: (shown: ReadonlySet<Key>) => void,
): void {
  // Other code may have created a record under the same key since.
  const shown = [...deletion.dependents].filter(([path]) => draft.current(path) === null);
  const forEach = (write: (table: Table, dependent: Dependent) => void): void => {
    draft.withoutLimits(() => {
      for (const [, each] of shown) write(plainTable(draft, each.table, true), each);
    });
    draft.generation += 1;
  };
  forEach((table, { key, record }) => table.set(key, record));
  const { length } = draft.writes;
  run(new Set(shown.map(([path]) => path)));
  const written = new Set(draft.writes.slice(length).map(({ key }) => key));
  const isUserBack = draft.current(deletion.key) !== null;
  const kept = shown.flatMap(([path, old]) => {
    const record = written.has(path) ? decodeRecord(draft.current(path)) : undefined;
    const isMoved = !isSameRow(fieldOf(record, old.field), fieldOf(old.record, old.field));
    return record !== undefined && (isMoved || isUserBack) ? { ...old, record } : [];
  });
  forEach((table, { key }) => table.delete(key));
  for (const { table, key, record } of kept) plainTable(draft, table, false).set(key, record);
  draft.generation += 1;
}

/** Writes without a schema, a unique index or a cascade. */
export function plainTable(draft: Draft, name: string, skipsTriggers: boolean): Table {
  const layout = draft.state.tables.get(name) as TableLayout;
  return new Table(draft, {
    ...layout,
    schema: null,
    indexes: layout.indexes.map((index) => ({ ...index, isUnique: false })),
    beforeDelete: undefined,
    skipsTriggers,
  });
}
