/** Recognizes plain data of frameworks, and of other realms such as iframes and Jest's sandbox. */

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/**
 * Whether an object inherits no data and no class. Its prototype is `Object.prototype` of any
 * realm, null, or an empty object without a prototype, as in Fastify's `request.query`.
 */
export function isRecord(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === Object.prototype || prototype === null) return true;
  if (Object.getPrototypeOf(prototype) !== null || Object.keys(prototype).length > 0) return false;
  return Object.hasOwn(prototype, 'isPrototypeOf') || Reflect.ownKeys(prototype).length === 0;
}

/** Whether an object is of this class of another realm. */
export function isForeign(value: unknown, type: 'Map' | 'Set' | 'Date'): boolean {
  if (typeof value !== 'object' || value instanceof Object) return false;
  return Object.prototype.toString.call(value) === `[object ${type}]`;
}

/** `instanceof` also fails under zone.js, which replaces the global `Promise`. */
export function isPromise<T>(value: T | Promise<T>): value is Promise<T> {
  return typeof (value as Partial<Promise<T>> | null)?.then === 'function';
}

export function isDate(value: unknown): value is Date {
  return value instanceof Date || isForeign(value, 'Date');
}

export function isMap(value: object): value is Map<unknown, unknown> {
  return value instanceof Map || isForeign(value, 'Map');
}

export function isSet(value: object): value is Set<unknown> {
  return value instanceof Set || isForeign(value, 'Set');
}

/**
 * Returns a copy whose dates and bytes belong to this realm: msgpackr would write others as
 * objects. Stops copying at the first value that is nested deeper than `depth`.
 */
export function inThisRealm(root: unknown, depth: number): unknown {
  let isTooDeep = false;
  const copy = (value: unknown, left: number): unknown => {
    isTooDeep ||= left < 0;
    if (typeof value !== 'object' || value === null || isTooDeep) return value;
    if (Array.isArray(value)) return value.map((item) => copy(item, left - 1));
    const tag = Object.prototype.toString.call(value);
    if (tag === '[object Date]') return new Date(value as Date);
    if (tag === '[object Uint8Array]') return new Uint8Array(value as Uint8Array);
    if (!isRecord(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, copy(item, left - 1)]),
    );
  };
  return copy(root, depth);
}
