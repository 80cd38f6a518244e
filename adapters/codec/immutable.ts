/**
 * The ordered collections of the package `immutable`, without a dependency on it. This module
 * recognizes them by the package's own marker properties, and derives new ones from a collection of
 * the program. So rxraft never loads its own copy of the package.
 *
 * Its other collections are refused: the order of their items can change when a snapshot is
 * restored, so the same reducer could reach another state.
 */
import { isMap, isSet } from './realms.js';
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

export function isOrderedImmutable(value: object): value is ImmutableCollection {
  return has(value, 'ORDERED') && (has(value, 'LIST') || has(value, 'MAP') || has(value, 'SET'));
}

/** Whether this is any collection or record of the package. */
export function isCollection(value: object): boolean {
  return '@@__IMMUTABLE_ITERABLE__@@' in value || '@@__IMMUTABLE_RECORD__@@' in value;
}

/** Whether a collection is a sequence, which computes its values and may have no end. */
export function isLazy(collection: object): boolean {
  return '@@__IMMUTABLE_SEQ__@@' in collection;
}

/** Whether an object within a collection is a node of its tree, and no value of the program. */
export function isInnerNode(value: object): boolean {
  return 'ownerID' in value && ('iterate' in value || 'removeAfter' in value);
}

/** An immutable collection in a plain value, at any depth, or null. */
export function findImmutable(value: unknown): ImmutableCollection | null {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return null;
  if (immutableTypeOf(value) !== null) return value as ImmutableCollection;
  const items: Iterable<unknown> =
    isMap(value) || isSet(value) ? value.values() : Object.values(value);
  for (const item of items) {
    const found = findImmutable(item);
    if (found !== null) return found;
  }
  return null;
}

/** `findImmutable` for an initial state. Never throws. */
export function immutableIn(initialState: unknown): ImmutableCollection | null {
  try {
    return findImmutable(initialState);
  } catch {
    // It is circular, or has a collection without an order. The codec refuses both.
    return null;
  }
}

function has(value: object, mark: string): boolean {
  return Reflect.get(value, `@@__IMMUTABLE_${mark}__@@`) === true;
}
