/**
 * The ordered collections of the package `immutable`, without a dependency on it. This module
 * recognizes them by the package's own marker properties, and derives new ones from a collection of
 * the program. So rxraft never loads its own copy of the package.
 *
 * Its other collections are refused: the order of their items can change when a snapshot is
 * restored, so the same reducer could reach another state.
 */
import { refusal } from './values.js';

/** An `OrderedMap`, an `OrderedSet` or a `List`. */
export interface ImmutableCollection extends Iterable<unknown> {
  clear(): ImmutableCollection;
  toOrderedMap(): ImmutableCollection & { set(key: unknown, value: unknown): unknown };
  toOrderedSet(): ImmutableCollection & { add(item: unknown): unknown };
  toList(): ImmutableCollection & { push(item: unknown): unknown };
  /** For changes in place, until `asImmutable`. */
  asMutable(): this;
  asImmutable(): this;
}

export type ImmutableType = 'OrderedMap' | 'OrderedSet' | 'List';

/** Returns null for anything else. Throws a TypeError for a collection without an order. */
export function immutableTypeOf(value: object): ImmutableType | null {
  if (has(value, 'LIST')) return 'List';
  const type = has(value, 'MAP') ? 'Map' : 'Set';
  if (type === 'Set' && !has(value, 'SET')) return null;
  if (has(value, 'ORDERED')) return `Ordered${type}`;
  throw refusal(`an immutable ${type} can change its order at a restart: use an Ordered${type}`);
}

/** An immutable collection in a plain value, at any depth, or null. */
export function findImmutable(value: unknown): ImmutableCollection | null {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return null;
  if (immutableTypeOf(value) !== null) return value as ImmutableCollection;
  const items: Iterable<unknown> =
    value instanceof Map || value instanceof Set ? value.values() : Object.values(value);
  for (const item of items) {
    const found = findImmutable(item);
    if (found !== null) return found;
  }
  return null;
}

/** The private fields of an OrderedMap: its entries are the leaves of two trees. */
interface OrderedMapFields {
  readonly size: number;
  readonly _list: { readonly _root: Tree; readonly _tail: Tree };
}

type Tree = { readonly array: readonly Tree[] } | readonly [unknown, unknown] | null | undefined;

/**
 * Returns every key in which two OrderedMaps differ, and possibly unchanged keys. It skips what the
 * maps share, so its cost depends on the changes, and not on the size.
 *
 * Returns null for other values, and for more than `maxKeys` keys. The package has no public way to
 * compare maps, so this reads private fields. It also returns null if they are not as expected.
 */
export function changedKeys(before: unknown, after: unknown, maxKeys: number): Set<unknown> | null {
  if (!hasTrees(before) || !hasTrees(after)) return null;
  const keys = new Set<unknown>();
  let { size } = before;
  /** Notes the key of an entry. Returns the children of an inner node, or null to give up. */
  const visit = (tree: Tree, sizeDelta: number): readonly Tree[] | null => {
    if (tree === undefined || tree === null) return none;
    if (!Array.isArray(tree)) return (tree as { array?: Tree[] }).array ?? null;
    size += sizeDelta;
    // Give up on object keys: `immutable` compares them by content, a Set by identity.
    return typeof tree[0] === 'object' || keys.add(tree[0]).size > maxKeys ? null : none;
  };
  const compare = (a: Tree, b: Tree): boolean => {
    const [left, right] = [visit(a, -1), visit(b, 1)];
    if (left === null || right === null) return false;
    for (let at = Math.max(left.length, right.length) - 1; at >= 0; at -= 1) {
      // `Object.is` is faster here: `===` reads each child to check for NaN.
      if (!Object.is(left[at], right[at]) && !compare(left[at], right[at])) return false;
    }
    return true;
  };
  const isComplete = compare(treeOf(before), treeOf(after));
  return isComplete && keys.size > 0 && size === after.size ? keys : null;
}

const none: readonly Tree[] = [];

function hasTrees(value: unknown): value is OrderedMapFields {
  if (typeof value !== 'object' || value === null || !has(value, 'MAP')) return false;
  const list = Object(Reflect.get(value, '_list')) as object;
  return '_root' in list && '_tail' in list;
}

function treeOf({ _list }: OrderedMapFields): Tree {
  return { array: [_list._root, _list._tail] };
}

function has(value: object, mark: string): boolean {
  return Reflect.get(value, `@@__IMMUTABLE_${mark}__@@`) === true;
}
