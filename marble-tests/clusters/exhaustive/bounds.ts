/** How much may happen in a run. */
import type { NodeId } from '../../../lib/index.js';

export interface Bounds {
  /** By node, a mark for each event that may happen there, and an `a` for each further round. */
  readonly at?: Readonly<Record<NodeId, string>>;
  /** Each of these may happen at any node. */
  readonly anywhere?: string;
  /** How often each node may send AppendEntries. Its later calls are lost. */
  readonly rounds: number;
}

/** For example `a: p, anywhere: tx, 2 rounds`. */
export function formatBounds({ at = {}, anywhere, rounds }: Bounds): string {
  const marks = Object.entries(anywhere === undefined ? at : { ...at, anywhere });
  const parts = marks.map(([where, each]) => `${where}: ${each}`);
  return [...parts, rounds === 1 ? '1 round' : `${rounds} rounds`].join(', ');
}

/**
 * Each way to share the marks among the nodes. The `alike` nodes begin in states that differ only
 * in their names. Swapping their shares then gives the same runs with swapped names, so one order
 * of their shares is enough.
 */
export function sharesOf(
  { at = {}, anywhere = '', rounds }: Bounds,
  ids: readonly NodeId[],
  alike: string,
): Map<NodeId, string>[] {
  let ways = [ids.map((id) => (at[id] ?? '') + 'a'.repeat(rounds))];
  for (const mark of anywhere) {
    ways = ways.flatMap((way) =>
      ids.map((_, place) => way.map((share, each) => (each === place ? share + mark : share))),
    );
  }
  const canonical = ways.map((way) => {
    const shares = way.map((share) => share.split('').sort().join(''));
    const isAlike = (place: number): boolean => alike.includes(ids[place] ?? '');
    const ordered = shares.filter((_, place) => isAlike(place)).sort();
    return shares.map((share, place) => (isAlike(place) ? ordered.pop() : share)).join();
  });
  return [...new Set(canonical)].map(
    (way) => new Map(way.split(',').map((share, place) => [ids[place] ?? '', share])),
  );
}
