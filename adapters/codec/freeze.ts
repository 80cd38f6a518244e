/**
 * Freezes states. A snapshot is encoded while commands are applied, so a
 * change in place would get into it on some nodes, and not on others.
 */

/**
 * Freezes a plain value and all that is in it: a later change in place throws a TypeError. Stops at
 * what is frozen already, so only new objects cost time. Does not freeze bytes, dates, and what is
 * in immutable collections. Never throws, and returns the value.
 */
export function freeze<T>(value: T): T {
  const rest: object[] = [];
  for (let each: unknown = value; isObject(each); each = rest.pop()) {
    if (freezeContainer(each)) addChildren(each, rest);
  }
  return value;
}

/**
 * Like `freeze`, but throws a TypeError for a value that a snapshot restores differently: see
 * `validateRestorable`. Then it freezes nothing, so it refuses the same value the next time too.
 */
export function freezeState<T>(state: T): T {
  const unfrozen = new Set<object>();
  const rest: object[] = [];
  for (let each: unknown = state; isObject(each); each = rest.pop()) {
    const isDone = Object.isFrozen(each) || unfrozen.has(each);
    // Validating an array takes time for each item.
    if (isDone && Array.isArray(each)) continue;
    const fault = validateRestorable(each);
    if (fault !== null) throw new TypeError(`a state can't have ${fault}`);
    if (isDone || !isContainer(each)) continue;
    unfrozen.add(each);
    addChildren(each, rest);
  }
  unfrozen.forEach(freezeContainer);
  return state;
}

/**
 * Returns why a snapshot would restore this object differently, or null. A node that was restored
 * from it could give other results. Does not check the items of the object.
 */
export function validateRestorable(value: object): string | null {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return null;
  if (prototype === null) return 'an object without a prototype: use a Map, or {}';
  if (Array.isArray(value) && !hasOnlyItems(value)) {
    return 'an array with holes or named properties, such as a match: use [...array]';
  }
  const type = builtInTypeOf(value);
  if (type === null || prototype === type.prototype) return null;
  if (type === Uint8Array) return 'a Buffer: use new Uint8Array(buffer)';
  return `a subclass of ${type.name}: use ${type.name} itself`;
}

const builtInTypes = [Array, Map, Set, Date, Uint8Array];
type BuiltInType = (typeof builtInTypes)[number];

/** A cache, because `instanceof` is slow where it sees many types. */
const typesByPrototype = new WeakMap<object, BuiltInType | null>();

function builtInTypeOf(value: object): BuiltInType | null {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Object.prototype || prototype === null) return null;
  let type = typesByPrototype.get(prototype);
  if (type === undefined) {
    type = builtInTypes.find((each) => value instanceof each) ?? null;
    typesByPrototype.set(prototype, type);
  }
  return type;
}

function isMapOrSet(value: object): value is Map<unknown, unknown> | Set<unknown> {
  const type = builtInTypeOf(value);
  return type === Map || type === Set;
}

function hasOnlyItems(array: readonly unknown[]): boolean {
  if (Object.values(array).length !== array.length) return false;
  // The array may have as many holes as names. `filter` skips holes.
  return !array.includes(undefined) || array.filter(() => true).length === array.length;
}

function addChildren(container: object, list: object[]): void {
  const items: Iterable<unknown> = isMapOrSet(container)
    ? container.values()
    : Object.values(container);
  for (const item of items) if (isObject(item)) list.push(item);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Freezes one level. Returns false if the value is not a plain container, or already frozen. */
export function freezeContainer(value: unknown): value is object {
  if (!isObject(value) || Object.isFrozen(value) || !isContainer(value)) return false;
  if (isMapOrSet(value)) {
    const write = value instanceof Map ? 'set' : 'add';
    Object.defineProperties(value, { [write]: refused, delete: refused, clear: refused });
  }
  Object.freeze(value);
  return true;
}

function isContainer(value: object): boolean {
  if (Array.isArray(value) || isMapOrSet(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/** `Object.freeze` alone does not protect the items of a Map or a Set. */
const refused = {
  value: () => {
    throw new TypeError("a state can't be changed in place: return a changed copy");
  },
};
