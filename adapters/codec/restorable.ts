/** Finds the values that a snapshot would restore as something else, and names their place. */
import { isCollection } from './immutable.js';
import { isMap, isObject, isRecord, isSet } from './realms.js';

export const noPrototype = 'an object without a prototype: use a Map, or {}';
export const aBuffer = 'a Buffer: use new Uint8Array(buffer)';

const builtIns = [Array, Map, Set, Date, Uint8Array];

/**
 * Returns the kind of an object and a remedy if a snapshot would restore it as something else, or
 * null. It checks neither the items of the object, nor whether a snapshot can hold it at all.
 * `values` are the `Object.values` of an array, if the caller has them.
 */
export function validateRestorable(value: object, values?: readonly unknown[]): string | null {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return null;
  if (Array.isArray(value) && !isDense(value, values ?? Object.values(value))) {
    return 'an array with holes or named properties, such as a match: use [...array]';
  }
  if (prototype === Array.prototype || isCollection(value)) return null;
  if (!('isPrototypeOf' in value)) return noPrototype;
  // A Buffer may be of another realm.
  if (ArrayBuffer.isView(value) && 'readUInt8' in value) return aBuffer;
  const type = builtIns.find((each) => value instanceof each);
  if (type === undefined || prototype === type.prototype) return null;
  return type === Uint8Array ? aBuffer : `a subclass of ${type.name}: use ${type.name} itself`;
}

/** `Object.values` includes named properties. `filter` does not, and both skip holes. */
function isDense(array: readonly unknown[], { length }: readonly unknown[]): boolean {
  if (length !== array.length) return false;
  return !array.includes(undefined) || array.filter(() => true).length === length;
}

/** `validateRestorable`, and a slower check that is only for snapshots. */
export function validateForSnapshot(value: object): string | null {
  const hasSymbol =
    isRecord(value) &&
    Object.getOwnPropertySymbols(value).some((key) =>
      Object.prototype.propertyIsEnumerable.call(value, key),
    );
  return hasSymbol ? 'a key that is a symbol: use a text' : validateRestorable(value);
}

export function classNameOf(value: object): string {
  const { constructor } = Object(Object.getPrototypeOf(value)) as { constructor?: unknown };
  return (typeof constructor === 'function' && constructor.name) || 'a class without a name';
}

/**
 * Returns a text such as `state.orders.get(7).lines[0]`. `chain` has the root, and then each value
 * on the way. It searches each container, so call it only for an error.
 */
export function pathAlong(chain: readonly unknown[]): string {
  let [parent] = chain;
  let path = 'state';
  for (const child of chain.slice(1, maxSteps)) {
    const step = isObject(parent) ? stepTo(parent, child) : null;
    // A collection of `immutable` has inner objects between itself and its values.
    if (step === null) continue;
    path += step;
    parent = child;
  }
  return chain.length > maxSteps ? `${path}…` : path;
}

const maxSteps = 32;

function stepTo(parent: object, child: unknown): string | null {
  const hasEntries = isMap(parent) || isSet(parent) || isCollection(parent);
  // A Record of `immutable` is iterable, but has no method `entries`.
  const entries = hasEntries ? (parent as Map<unknown, unknown>) : null;
  for (const [key, item] of entries?.entries?.() ?? entries ?? Object.entries(parent)) {
    if (!Object.is(item, child) && !(hasEntries && Object.is(key, child))) continue;
    if (hasEntries) return Object.is(key, child) ? '.keys()' : `.get(${formatKey(key)})`;
    if (Array.isArray(parent)) return `[${String(key)}]`;
    return /^[a-z_$][\w$]*$/i.test(String(key)) ? `.${String(key)}` : `[${formatKey(key)}]`;
  }
  return null;
}

function formatKey(key: unknown): string {
  if (typeof key === 'string') return JSON.stringify(key.slice(0, 64));
  return isObject(key) ? '…' : String(key);
}
