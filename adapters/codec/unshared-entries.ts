/**
 * Shortens two OrderedMaps or OrderedSets of the package `immutable` by what they share. The
 * package has no public way to do that, so this module reads private fields.
 */

type Entry = readonly [key: unknown, value: unknown];

/** The entries are the leaves, in order. A removed entry leaves a hole. */
type Tree = { readonly array: readonly Tree[] } | Entry | null | undefined;

interface Fields {
  readonly size: number;
  readonly _list?: { readonly _root: Tree; readonly _tail: Tree };
  readonly _map?: Fields;
}

/** Building longer Maps would block the event loop. */
const maxEntries = 20_000;

/**
 * Returns the entries of both collections in order, but of each run that they share only the first
 * and the last. The value of an item of a set is that item. Returns null for other values, for
 * large differences, and for unexpected private fields.
 */
export function unsharedEntries(
  before: unknown,
  after: unknown,
): [Map<unknown, unknown>, Map<unknown, unknown>] | null {
  const [first, second] = [treeOf(before), treeOf(after)];
  if (first === null || second === null) return null;
  const [from, to] = [new Map<unknown, unknown>(), new Map<unknown, unknown>()];
  const add = (entries: Map<unknown, unknown>, tree: Tree): void => {
    if (isEntry(tree)) entries.set(tree[0], tree[1]);
  };
  const walk = (a: Tree, b: Tree): boolean => {
    const isShared = a === b;
    for (const edge of isShared ? [edgeOf(a, 1), edgeOf(a, -1)] : []) {
      add(from, edge);
      add(to, edge);
    }
    if (isShared) return true;
    add(from, a);
    add(to, b);
    const [left, right] = [childrenOf(a), childrenOf(b)];
    for (let at = 0; at < Math.max(left.length, right.length); at += 1) {
      if (!walk(left[at], right[at])) return false;
    }
    return from.size + to.size <= maxEntries;
  };
  const growth = (after as Fields).size - (before as Fields).size;
  return walk(first, second) && to.size - from.size === growth ? [from, to] : null;
}

function treeOf(value: unknown): Tree {
  if (typeof value !== 'object' || value === null || !(Symbol.iterator in value)) return null;
  const fields = value as unknown as Fields;
  const list = fields._list ?? fields._map?._list;
  return list && '_root' in list && '_tail' in list ? { array: [list._root, list._tail] } : null;
}

function isEntry(tree: Tree): tree is Entry {
  return Array.isArray(tree);
}

function childrenOf(tree: Tree): readonly Tree[] {
  return tree === null || tree === undefined || isEntry(tree) ? [] : tree.array;
}

/** The first entry, or with the step -1 the last one. */
function edgeOf(tree: Tree, step: 1 | -1): Tree {
  if (isEntry(tree)) return tree;
  const children = childrenOf(tree);
  for (let at = step > 0 ? 0 : children.length - 1; at >= 0 && at < children.length; at += step) {
    const edge = edgeOf(children[at], step);
    if (edge !== null) return edge;
  }
  return null;
}
