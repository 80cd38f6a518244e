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
  return freezeEach(value);
}

/**
 * Like `freeze`, but throws a TypeError for a value that a snapshot restores as another type: a
 * node that was restored from one would answer differently.
 */
export function freezeState<T>(state: T): T {
  return freezeEach(state, checkRestorable);
}

function checkRestorable(value: object): void {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (value instanceof Uint8Array && prototype !== Uint8Array.prototype) {
    throw new TypeError("a state can't have a Buffer: use new Uint8Array(buffer)");
  }
  if (prototype === null) {
    throw new TypeError("a state can't have an object without a prototype: use a Map, or {}");
  }
}

function freezeEach<T>(value: T, check?: (value: object) => void): T {
  const rest: object[] = [];
  for (let each: unknown = value; isObject(each); each = rest.pop()) {
    check?.(each);
    if (!freezeContainer(each)) continue;
    if (Array.isArray(each) || each instanceof Map || each instanceof Set) {
      // Unlike an iterator, `Object.values` skips holes and includes named properties.
      const items: Iterable<unknown> = Array.isArray(each) ? Object.values(each) : each.values();
      for (const item of items) if (isObject(item)) rest.push(item);
      continue;
    }
    // Faster than `Object.values`, which allocates an array.
    for (const key in each) {
      const item = (each as Record<string, unknown>)[key];
      if (isObject(item) && Object.hasOwn(each, key)) rest.push(item);
    }
  }
  return value;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Freezes one level. Returns false if the value is not a plain container, or already frozen. */
export function freezeContainer(value: unknown): value is object {
  if (!isObject(value) || Object.isFrozen(value)) return false;
  if (value instanceof Map) Object.defineProperties(value, { set: refused, ...refusedMethods });
  else if (value instanceof Set)
    Object.defineProperties(value, { add: refused, ...refusedMethods });
  else if (!Array.isArray(value) && !isRecord(value)) return false;
  Object.freeze(value);
  return true;
}

function isRecord(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/** `Object.freeze` alone does not protect the items of a Map or a Set. */
const refused = {
  value: () => {
    throw new TypeError("a state can't be changed in place: return a changed copy");
  },
};
const refusedMethods = { delete: refused, clear: refused };
