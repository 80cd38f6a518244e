import { isRecord } from '../codec/realms.js';

/**
 * Copies the plain objects, arrays, Maps, Sets, dates and typed arrays of a state, so that a
 * reducer that works in place can't change a snapshot. A frozen object without such parts stays as
 * it is. So do instances of other classes, which `structuredClone` would strip.
 */
export function copyState<T>(state: T): T {
  const copies = new Map<object, unknown>();
  const copyOf = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    const known = copies.get(value);
    if (known !== undefined) return known;
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === Array.prototype || isRecord(value)) return copyFields(value, prototype);
    const copy = emptyCopy(value, prototype);
    copies.set(value, copy);
    if (copy === value) return value;
    if (copy instanceof Map) {
      for (const [key, item] of value as typeof copy) copy.set(copyOf(key), copyOf(item));
    } else if (copy instanceof Set) {
      for (const item of value as typeof copy) copy.add(copyOf(item));
    }
    return copy;
  };
  const copyFields = (value: object, prototype: object | null): object => {
    const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
    Object.setPrototypeOf(copy, prototype);
    copies.set(value, copy);
    let isConstant = Object.isFrozen(value);
    for (const key of (Array.isArray(copy) ? copy.keys() : Object.keys(copy)) as Iterable<string>) {
      const item = copy[key];
      if (typeof item !== 'object') continue;
      copy[key] = copyOf(item);
      isConstant &&= copy[key] === item;
    }
    if (isConstant) copies.set(value, value);
    return isConstant ? value : copy;
  };
  try {
    return copyOf(state) as T;
  } catch {
    // A getter has thrown, or the state is too deep. The store's codec reports that.
    return state;
  }
}

/** A Map or Set without its items, a copy of a date or typed array, or else the value itself. */
function emptyCopy(value: object, prototype: object | null): object {
  if (prototype === Map.prototype) return new Map();
  if (prototype === Set.prototype) return new Set();
  if (prototype === Date.prototype) return new Date(value as Date);
  // A Buffer stays a Buffer, but its own `slice` does not copy.
  const isTyped = ArrayBuffer.isView(value) && 'length' in value;
  return isTyped ? Uint8Array.prototype.slice.call(value) : value;
}
