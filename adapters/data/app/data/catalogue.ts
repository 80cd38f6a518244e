/**
 * Says which indexes a node has on its disk, and matches them with those of its program. Each node
 * has its own numbers, so no prefix of an index may leave the node.
 */
import type { Key } from '../../store/internal.js';
import { elementsOf } from './entries.js';
import type { IndexLayout, TableLayout } from './layout.js';
import { indexPrefix, keyOfValue } from './layout.js';

export interface StoredIndex {
  readonly identity: string;
  /** It decides only between indexes of one identity. */
  readonly name: string;
  readonly prefix: Key;
  /** The records from this key on have no entries yet. Null: the index is complete. */
  readonly next: Key | null;
  readonly duplicates: number;
}

export interface Catalogue {
  readonly indexes: readonly StoredIndex[];
  /** The prefixes whose entries are still to be deleted. They may be out of date. */
  readonly dropped: readonly Key[];
}

export interface NamedIndex {
  readonly table: TableLayout;
  readonly index: IndexLayout;
  readonly identity: string;
}

export function namedIndexes(tables: Iterable<TableLayout>): NamedIndex[] {
  return [...tables].flatMap((table) =>
    table.indexes.map((index) => ({ table, index, identity: identityOf(table, index) })),
  );
}

/** All that determines the entries and the duplicates of an index, apart from the records. */
function identityOf(table: TableLayout, { fields, list, isUnique }: IndexLayout): string {
  const values = new Map(table.defaults);
  const defaults = fields.map((field) =>
    field === list ? elementsOf(values.get(field)).sort() : keyOfValue(values.get(field)),
  );
  return JSON.stringify([table.name, fields, list ?? null, isUnique, defaults]);
}

/** The catalogue for a program, in the order of `named`. New and incomplete indexes are empty. */
export function catalogueFor(named: readonly NamedIndex[], stored: Catalogue): Catalogue {
  const left = [...stored.indexes];
  const take = (isWanted: (each: StoredIndex) => boolean): StoredIndex | undefined => {
    const at = left.findIndex((each) => each.next === null && isWanted(each));
    return at < 0 ? undefined : left.splice(at, 1)[0];
  };
  const free = freePrefixes(stored);
  const unchanged = named.map(({ identity, index }) =>
    take((each) => each.identity === identity && each.name === index.name),
  );
  const indexes = named.map(({ identity, table, index: { name } }, at): StoredIndex => {
    const found = unchanged[at] ?? take((each) => each.identity === identity);
    if (found !== undefined) return { ...found, name };
    return { identity, name, prefix: free.next().value, next: table.prefix, duplicates: 0 };
  });
  return { indexes, dropped: [...stored.dropped, ...left.map(({ prefix }) => prefix)] };
}

function* freePrefixes({ indexes, dropped }: Catalogue): Generator<Key, never> {
  const used = new Set([...dropped, ...indexes.map(({ prefix }) => prefix)]);
  for (let number = 1; ; number += 1) {
    if (!used.has(indexPrefix(number))) yield indexPrefix(number);
  }
}
