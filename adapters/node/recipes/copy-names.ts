/**
 * Copies the state of a recipe, which has an entry for each name.
 *
 * For a spread, V8 makes a hidden class for each new sequence of keys. Names come and go, so that
 * takes five to ten times as long as filling an object without a prototype, which is a hash table.
 */

type Named<T> = Readonly<Record<string, T>>;

/** The same as `{ ...state, [name]: value }`. */
export function withEntry<T>(state: Named<T>, name: string, value: T): Record<string, T> {
  const copy = tableOf(state, () => true);
  copy[name] = value;
  return asRecord(copy);
}

/** The entries that pass a test, in their order. */
export function filterEntries<T>(
  state: Named<T>,
  isKept: (name: string) => boolean,
): Record<string, T> {
  return asRecord(tableOf(state, isKept));
}

function tableOf<T>(state: Named<T>, isKept: (name: string) => boolean): Record<string, T> {
  const table = Object.create(null) as Record<string, T>;
  for (const name of Object.keys(state)) if (isKept(name)) table[name] = state[name] as T;
  return table;
}

function asRecord<T>(table: Record<string, T>): Record<string, T> {
  return Object.setPrototypeOf(table, Object.prototype) as Record<string, T>;
}
