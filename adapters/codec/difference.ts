/** Compares two values by their content, and says where they differ. */
import { isDate, isMap, isSet } from './realms.js';

export interface Difference {
  /** Such as `.items[2].price`. Empty for the values themselves. */
  readonly path: string;
  readonly one: unknown;
  readonly other: unknown;
}

interface Pair {
  readonly one: unknown;
  readonly other: unknown;
  readonly key: string | number | null;
  readonly parent: Pair | null;
}

/**
 * Returns a place where two values differ, or null. It skips the parts that both share, so two
 * successors of a large state are compared quickly. The order of items counts, but not that of an
 * object's keys. Two functions count as equal.
 */
export function differenceOf(one: unknown, other: unknown): Difference | null {
  const rest: Pair[] = [{ one, other, key: null, parent: null }];
  const seen = new Map<object, unknown>();
  for (let pair = rest.pop(); pair !== undefined; pair = rest.pop()) {
    if (!addParts(pair, rest, seen))
      return { path: pathOf(pair), one: pair.one, other: pair.other };
  }
  return null;
}

/** Returns false if the two differ at this level. */
function addParts(parent: Pair, rest: Pair[], seen: Map<object, unknown>): boolean {
  const { one, other } = parent;
  if (Object.is(one, other)) return true;
  if (typeof one === 'function') return typeof other === 'function';
  if (typeof one !== 'object' || typeof other !== 'object' || !one || !other) return false;
  if (seen.get(one) === other) return true;
  seen.set(one, other);
  if (tagOf(one) !== tagOf(other)) return false;
  if (isDate(one)) return Object.is(one.getTime(), (other as Date).getTime());
  const [items, others] = [itemsOf(one), itemsOf(other)];
  if (items !== null && others !== null) {
    for (let key = 0; key < items.length; key += 1) {
      if (!Object.is(items[key], others[key]))
        rest.push({ one: items[key], other: others[key], key, parent });
    }
    return items.length === others.length;
  }
  const keys = Object.keys(one);
  for (const key of keys) {
    if (!Object.hasOwn(other, key)) return false;
    const pair = { one: one[key as never], other: other[key as never], key, parent };
    if (!Object.is(pair.one, pair.other)) rest.push(pair);
  }
  return keys.length === Object.keys(other).length;
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value);
}

function itemsOf(value: object): ArrayLike<unknown> | null {
  if (Array.isArray(value)) return value as unknown[];
  if (isMap(value)) return [...value.keys(), ...value.values()];
  if (isSet(value)) return [...value];
  if (!ArrayBuffer.isView(value)) return null;
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

function pathOf(pair: Pair): string {
  let path = '';
  for (let each = pair; each.parent !== null; each = each.parent) {
    path = (typeof each.key === 'number' ? `[${each.key}]` : `.${each.key}`) + path;
  }
  return path;
}
