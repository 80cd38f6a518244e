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
  readonly _list: { readonly _root: Tree; readonly _tail: Tree; readonly _level?: number };
}

type Tree = { readonly array: readonly Tree[] } | readonly [unknown, unknown] | null | undefined;

/**
 * Returns every key in which two OrderedMaps differ, and possibly unchanged keys. It skips what the
 * maps share, so its cost depends on the changes, and not on the size.
 *
 * Returns null for other values, for more than `maxKeys` keys, and for unexpected private fields.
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

/** Finding the places of keys takes time. It is worth it after this many changes for each key. */
const changesPerSearch = 16;

/**
 * Follows some keys through the versions of a collection. In a busy OrderedMap, it finds the places
 * of their entries, and then ignores all other parts of the trees.
 */
export class KeyFollower {
  private places: Places | null = null;
  /** The number of changed keys since the last search for the places. */
  private changes = 0;

  /** Follows the keys of `followed`. Call `onKeyAdded` when it gets another one. */
  constructor(private readonly followed: ReadonlyMap<unknown, unknown>) {}

  onKeyAdded(): void {
    this.places = null;
  }

  /**
   * Returns each followed key whose value differs, and possibly other keys. `before` must be the
   * `after` of the last call, unless a key was added since then.
   */
  changedKeys(before: unknown, after: unknown): Iterable<unknown> {
    const { followed } = this;
    const atPlaces = this.places?.changedKeys(before, after) ?? null;
    if (atPlaces !== null) return atPlaces;
    const keys = changedKeys(before, after, followed.size);
    this.changes += keys?.size ?? followed.size;
    this.places = null;
    if (this.changes >= changesPerSearch * followed.size) {
      this.changes = 0;
      this.places = Places.of(followed.keys(), after);
    }
    return keys ?? followed.keys();
  }
}

/** A node of a tree on the way to a followed entry, or that entry. */
interface Place {
  /** By their index in the node. */
  readonly children: Place[];
  /** Has a bit for each child, so that a comparison reads only the children that have changed. */
  mask: number;
  /** Only for an entry. */
  key?: unknown;
}

/** A node of a tree has up to 32 children. */
const levelBits = 5;
const levelMask = 31;

/** Where the entries of some keys are in the trees of an OrderedMap. */
class Places {
  private readonly root: Place = { children: [], mask: 0 };
  private hasMissingKeys = false;

  /** Returns null for other values, and for unexpected private fields. */
  static of(keys: Iterable<unknown>, map: unknown): Places | null {
    if (!hasTrees(map) || map._map?.get === undefined) return null;
    const places = new Places();
    for (const key of keys) {
      const index = map._map.get(key);
      if (index === undefined) places.hasMissingKeys = true;
      else if (!places.add(key, pathsTo(Number(index), map), treeOf(map))) return null;
    }
    return places;
  }

  /** Returns null if an entry has left its place, or if a missing key may have been added. */
  changedKeys(before: unknown, after: unknown): unknown[] | null {
    if (!hasTrees(before) || !hasTrees(after)) return null;
    if (this.hasMissingKeys && before._map !== after._map) return null;
    const keys: unknown[] = [];
    const compare = ({ children, mask, key }: Place, a: Tree, b: Tree): boolean => {
      if (mask === 0) {
        keys.push(key);
        return isEntryOf(key, b);
      }
      const [left, right] = [childrenOf(a), childrenOf(b)];
      for (let rest = mask; rest !== 0; rest &= rest - 1) {
        const at = 31 - Math.clz32(rest & -rest);
        const isSame = Object.is(left[at], right[at]);
        if (!isSame && !compare(children[at] as Place, left[at], right[at])) return false;
      }
      return true;
    };
    if (this.root.mask === 0) return keys;
    return compare(this.root, treeOf(before), treeOf(after)) ? keys : null;
  }

  /** Returns false if no path leads to the key. */
  private add(key: unknown, paths: readonly number[][], tree: Tree): boolean {
    const path = paths.find((each) =>
      isEntryOf(
        key,
        each.reduce((node, at) => childrenOf(node)[at], tree),
      ),
    );
    if (path === undefined) return false;
    let place = this.root;
    for (const at of path) {
      place.mask |= 1 << at;
      place = place.children[at] ??= { children: [], mask: 0 };
    }
    place.key = key;
    return true;
  }
}

/** The entry with this index is in the root of the list, or in its tail. */
function pathsTo(index: number, { _list }: OrderedMapFields): number[][] {
  const inRoot = [0];
  for (let shift = _list._level ?? 0; shift >= 0; shift -= levelBits) {
    inRoot.push((index >>> shift) & levelMask);
  }
  return [inRoot, [1, index & levelMask]];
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
  const list = Object(Reflect.get(value, '_list')) as object;
  return '_root' in list && '_tail' in list;
}

function treeOf({ _list }: OrderedMapFields): Tree {
  return { array: [_list._root, _list._tail] };
}
