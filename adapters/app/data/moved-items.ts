/** Finds the items of a list again, after a schema has sorted or filtered it. */
import { isSameRow } from './rows.js';

/**
 * For each item of `output`, the position of the given item that it is, or -1. Equal items keep
 * their order. Null: the schema has kept only some of several items that look equal to it.
 *
 *     given     [mug, lamp, cup]
 *     output    [lamp, mug]        →  [1, 0]
 */
export function sourcesOf(
  given: readonly unknown[],
  output: readonly unknown[],
  isSource: (item: unknown, made: unknown) => boolean,
): number[] | null {
  const places: number[] = [];
  const used = new Set<number>();
  for (const [at, made] of output.entries()) {
    if (at in places) continue;
    const twins = [...output.keys()].filter((each) => isSameRow(output[each], made));
    const sources = [...given.keys()].filter((each) => isSource(given[each], made));
    const areAlike = sources.every((each) => isSameRow(given[each], given[sources[0] ?? each]));
    if (sources.length > twins.length && !areAlike) return null;
    if (sources.some((each) => used.has(each))) return null;
    for (const each of sources) used.add(each);
    twins.forEach((twin, count) => (places[twin] = sources[count] ?? -1));
  }
  return places;
}
