import { copyIfBytes } from '../codec/isolation.js';
import { isObject, isRecord } from '../codec/realms.js';

/**
 * Copies the plain objects, arrays, Maps, Sets, dates and bytes in the data of a snapshot. Other
 * objects may have private fields, so the copy shares them, and `keep` is called with each.
 */
export function detach<T>(data: T, keep: (part: object) => void): T {
  const copies = new Map<unknown, unknown>();
  const copyOf = (value: unknown): unknown => {
    if (!isObject(value)) return value;
    if (copies.has(value)) return copies.get(value);
    const copy = shallowCopy(value);
    copies.set(value, copy);
    if (copy === value) keep(value);
    return copy;
  };
  const root = copyOf(data) as T;
  // The loop also reaches the copies that it adds.
  for (const [value, copy] of copies) {
    if (copy === value) continue;
    if (copy instanceof Map) {
      for (const [key, item] of value as typeof copy) copy.set(copyOf(key), copyOf(item));
    } else if (copy instanceof Set) {
      for (const item of value as typeof copy) copy.add(copyOf(item));
    } else if (Array.isArray(copy)) {
      for (const [at, item] of copy.entries()) if (isObject(item)) copy[at] = copyOf(item);
    } else if (isObject(copy) && isRecord(copy)) {
      for (const key of Object.keys(copy)) copy[key] = copyOf(copy[key]);
    }
  }
  return root;
}

/** A Map or a Set is still empty. Returns the value itself if it can't be copied. */
function shallowCopy(value: object): object {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (isRecord(value)) return Object.setPrototypeOf({ ...value }, prototype) as object;
  if (prototype === Array.prototype) return (value as unknown[]).slice();
  if (prototype === Map.prototype) return new Map();
  if (prototype === Set.prototype) return new Set();
  return prototype === Date.prototype ? new Date(value as Date) : copyIfBytes(value);
}
