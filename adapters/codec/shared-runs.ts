/** Shortens two Maps or two Sets by the entries that they share. */
import { isMap, isObject, isSet } from './realms.js';

/** To shorten smaller collections would take longer than to compare them. */
const minEntries = 32;

/** Building longer Maps would block the event loop. */
const maxEntries = 20_000;

/**
 * Returns the entries of both collections in order, but of each run that they share only the first
 * and the last. The value of an item of a set is that item. Returns null for other values, for
 * small collections, and for large differences. It takes less time than the reducer's copy.
 */
export function withoutSharedRuns(
  before: unknown,
  after: unknown,
): [Map<unknown, unknown>, Map<unknown, unknown>] | null {
  if (!isLarge(before) || !isLarge(after)) return null;
  const [oldKeys, oldValues] = [[...before.keys()], [...before.values()]];
  const [keys, values] = [[...after.keys()], [...after.values()]];
  const [from, to] = [new Map<unknown, unknown>(), new Map<unknown, unknown>()];
  let [old, at] = [0, 0];
  while (old < oldKeys.length || at < keys.length) {
    const start = at;
    const hasSameKey = (): boolean =>
      old < oldKeys.length && at < keys.length && Object.is(oldKeys[old], keys[at]);
    for (; hasSameKey() && Object.is(oldValues[old], values[at]); at += 1) old += 1;
    for (const edge of at > start ? [start, at - 1] : []) {
      from.set(keys[edge], values[edge]);
      to.set(keys[edge], values[edge]);
    }
    const isChanged = hasSameKey();
    // A key that has moved counts as removed at its old place, and as added at its new one.
    const isAdded = at < keys.length && (old === oldKeys.length || !before.has(keys[at]));
    if (old < oldKeys.length && !isAdded) from.set(oldKeys[old], oldValues[old++]);
    if (isChanged || isAdded) to.set(keys[at], values[at++]);
    if (from.size + to.size > maxEntries) return null;
  }
  return [from, to];
}

function isLarge(value: unknown): value is ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> {
  return isObject(value) && (isMap(value) || isSet(value)) && value.size >= minEntries;
}
