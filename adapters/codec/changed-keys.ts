/**
 * Finds the keys in which two OrderedMaps of the package `immutable` differ. The package has no
 * public way to do that, so this module reads private fields. If they are not as expected, it
 * reports that any key may have changed.
 */

/** The private fields of an OrderedMap: its entries are the leaves of two trees. */
interface OrderedMapFields {
  readonly size: number;
  /** From a key to the index of its entry. It stays the same object while only values change. */
  readonly _map?: { get?(key: unknown): unknown };
  readonly _list: {
    readonly _root: Tree;
    readonly _tail: Tree;
    readonly _level?: number;
    readonly size?: number;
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

/** Building paths is slow. Build them only after this many changes per tracked key. */
const changesPerBuild = 16;

/**
 * Tracks some keys through the versions of a collection. If an OrderedMap changes often, it stores
 * the path to each key and compares only those paths.
 */
export class KeyTracker {
  private paths: KeyPaths | null = null;
  /** The number of changed keys since the paths were last built. */
  private changes = 0;

  /** Tracks the keys of this map. Call `onKeyAdded` after adding a key to it. */
  constructor(private readonly tracked: ReadonlyMap<unknown, unknown>) {}

  onKeyAdded(): void {
    this.paths = null;
  }

  /**
   * Returns each tracked key whose value differs, and possibly other keys. `before` must be the
   * `after` of the last call, unless a key was added since then.
   */
  changedKeys(before: unknown, after: unknown): Iterable<unknown> {
    const { tracked } = this;
    const keysOnPaths = this.paths?.diff(before, after) ?? null;
    if (keysOnPaths !== null) return keysOnPaths;
    const keys = diffKeys(before, after, tracked.size);
    this.changes += keys?.size ?? tracked.size;
    this.paths = null;
    if (this.changes >= changesPerBuild * tracked.size) {
      this.changes = 0;
      this.paths = KeyPaths.of(tracked.keys(), after);
    }
    return keys ?? tracked.keys();
  }
}

/** A node of a tree on the path to a tracked key. */
interface PathNode {
  /** By their index in the node of the tree. */
  readonly children: PathNode[];
  /** Bit i is set if child i leads to a tracked key. */
  mask: number;
  /** Set only on a leaf. */
  key?: unknown;
}

/** A node of a tree has up to 32 children. */
const levelBits = 5;
const levelMask = 31;

/** The paths to some keys in the trees of an OrderedMap. */
class KeyPaths {
  private readonly top: PathNode = { children: [], mask: 0 };
  private hasMissingKeys = false;
  private highestIndexInRoot = -1;

  /** Returns null for other values, and for unexpected private fields. */
  static of(keys: Iterable<unknown>, map: unknown): KeyPaths | null {
    if (!hasTrees(map) || map._map?.get === undefined) return null;
    const paths = new KeyPaths();
    for (const key of keys) {
      const index = map._map.get(key);
      if (index === undefined) paths.hasMissingKeys = true;
      else if (!paths.add(key, Number(index), map)) return null;
    }
    return paths;
  }

  /** Returns null if a key has left its path, or if a missing key may have been added. */
  diff(before: unknown, after: unknown): unknown[] | null {
    if (!hasTrees(before) || !hasTrees(after)) return null;
    if (this.hasMissingKeys && before._map !== after._map) return null;
    // When entries move into the tail, older versions of the package leave a copy in the root.
    if (this.highestIndexInRoot >= tailIndex(after)) return null;
    const keys: unknown[] = [];
    const compare = ({ children, mask, key }: PathNode, a: Tree, b: Tree): boolean => {
      if (mask === 0) {
        keys.push(key);
        return isEntryOf(key, b);
      }
      const [left, right] = [childrenOf(a), childrenOf(b)];
      for (let rest = mask; rest !== 0; rest &= rest - 1) {
        const at = 31 - Math.clz32(rest & -rest);
        const isSame = Object.is(left[at], right[at]);
        if (!isSame && !compare(children[at] as PathNode, left[at], right[at])) return false;
      }
      return true;
    };
    if (this.top.mask === 0) return keys;
    return compare(this.top, treeOf(before), treeOf(after)) ? keys : null;
  }

  /** Returns false if the key is not where its index says. */
  private add(key: unknown, index: number, map: OrderedMapFields): boolean {
    const isInRoot = index < tailIndex(map);
    if (isInRoot) this.highestIndexInRoot = Math.max(this.highestIndexInRoot, index);
    const path = [isInRoot ? 0 : 1];
    for (let shift = isInRoot ? (map._list._level ?? 0) : 0; shift >= 0; shift -= levelBits) {
      path.push((index >>> shift) & levelMask);
    }
    let node = this.top;
    let tree = treeOf(map);
    for (const at of path) {
      node.mask |= 1 << at;
      node = node.children[at] ??= { children: [], mask: 0 };
      tree = childrenOf(tree)[at];
    }
    node.key = key;
    return isEntryOf(key, tree);
  }
}

/** The entries from this index on are in the tail of the list, and those before it in its root. */
function tailIndex({ _list: { size = 0 } }: OrderedMapFields): number {
  return Math.max(0, size - 1) & ~levelMask;
}

function isEntryOf(key: unknown, tree: Tree): boolean {
  return Array.isArray(tree) && tree[0] === key;
}

function childrenOf(tree: Tree): readonly Tree[] {
  return (tree as { array?: Tree[] } | null | undefined)?.array ?? none;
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
