/** Finds the items of a list again, after a schema has sorted or filtered it. */
import { hasFields, isSameRow } from './rows.js';

export interface Likeness {
  /** Equal for a given item and the output that the schema makes of it, if it adds no field. */
  readonly keyOf: (item: unknown) => unknown;
  /** Whether the schema has at most added fields to this item. */
  readonly isSource: (item: unknown, made: unknown) => boolean;
}

/**
 * For each item of `output`, the position of the given item that it is, or -1. Equal items keep
 * their order. Null: several given items that differ could be the same item of the output.
 *
 *     given     [mug, lamp, cup]
 *     output    [lamp, mug]        →  [1, 0]
 */
export function sourcesOf(
  given: readonly unknown[],
  output: readonly unknown[],
  { keyOf, isSource }: Likeness,
): number[] | null {
  const [givenAt, outputAt] = [placesOf(given, keyOf), placesOf(output, keyOf)];
  const others = [...givenAt].flatMap(([key, found]) => (outputAt.has(key) ? [] : found));
  const places: number[] = [];
  const used = new Set<number>();
  for (const [key, twins] of outputAt) {
    const extended = others.filter((at) => isSource(given[at], output[twins[0] ?? -1]));
    const sources = [...(givenAt.get(key) ?? []), ...extended].sort((a, b) => a - b);
    const areAlike = sources.every((at) => isSameRow(given[at], given[sources[0] ?? at]));
    if (sources.length > twins.length && !areAlike) return null;
    if (sources.some((at) => used.has(at))) return null;
    for (const at of sources) used.add(at);
    twins.forEach((twin, count) => (places[twin] = sources[count] ?? -1));
  }
  return places;
}

function placesOf(items: readonly unknown[], keyOf: Likeness['keyOf']): Map<unknown, number[]> {
  const places = new Map<unknown, number[]>();
  for (const [at, item] of items.entries()) {
    const key = keyOf(item);
    if (!places.has(key)) places.set(key, []);
    places.get(key)?.push(at);
  }
  return places;
}

/** A copy of an item with sorted fields. `isLeftOut` gets the paths of `nestedFields`. */
export function sortedCopy(
  value: unknown,
  isLeftOut: (path: string, field: string, value: unknown) => boolean,
  path = '[]',
): unknown {
  if (Array.isArray(value)) return value.map((item) => sortedCopy(item, isLeftOut, `${path}[]`));
  if (!hasFields(value)) return value;
  const fields = Object.entries(value)
    .filter(([field, part]) => part !== undefined && !isLeftOut(`${path}.${field}`, field, part))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(
    fields.map(([field, part]) => [field, sortedCopy(part, isLeftOut, `${path}.${field}`)]),
  );
}
