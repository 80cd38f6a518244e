/**
 * Finds the keys in which two OrderedMaps of the package `immutable` differ. The package has no
 * public way to do that, so this module reads private fields. If they are not as expected, it
 * reports that any key may have changed.
 */

/** The private fields of an OrderedMap: its entries are the leaves of two trees. */
interface OrderedMapFields {
  readonly size: number;
  readonly _list: {
    readonly _root: Tree;
    readonly _tail: Tree;
  };
}

type Tree = { readonly array: readonly Tree[] } | readonly [unknown, unknown] | null | undefined;

/**
 * Returns every key in which two OrderedMaps differ, and possibly unchanged keys. It skips what the
 * maps share, so its cost depends on the changes, and not on the size.
 *
 * Returns null for other values, for more than `maxKeys` keys, and for unexpected private fields.
 */
export function diffKeys(before: unknown, after: unknown, maxKeys: number): Set<unknown> | null {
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
  if (typeof value !== 'object' || value === null || !('@@__IMMUTABLE_MAP__@@' in value))
    return false;
  // Client data can imitate these fields, but can't contain a function.
  if (typeof Reflect.get(value, 'get') !== 'function') return false;
  const list = Object(Reflect.get(value, '_list')) as object;
  return '_root' in list && '_tail' in list;
}

function treeOf({ _list }: OrderedMapFields): Tree {
  return { array: [_list._root, _list._tail] };
}
