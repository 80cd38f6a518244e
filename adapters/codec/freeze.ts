/**
 * Freezes states. A snapshot is encoded while commands are applied, so a
 * change in place would get into it on some nodes, and not on others.
 */
import { isMap, isRecord, isSet } from './realms.js';

/**
 * Freezes a plain value and all that is in it: a later change in place throws a TypeError. Stops at
 * what is frozen already, so only new objects cost time. Does not freeze bytes, dates, and what is
 * in immutable collections. Never throws, and returns the value.
 */
export function freeze<T>(value: T, _previous?: unknown): T {
  return freezeEach(value);
}

/**
 * Like `freeze`, but throws a TypeError for a value that a snapshot restores as another type: a
 * node that was restored from one would answer differently.
 */
export function freezeState<T>(state: T, _previous?: unknown): T {
  return freezeEach(state, validatePrototype);
}

/** The rule for a replica's entries that no leader has tried. Their outcomes must never change. */
export function freezeUntried<T>(state: T): T {
  return freezeEach(state, validatePrototype);
}

/** What V8, SpiderMonkey and JavaScriptCore throw for a frozen object, and `freeze` for a Map. */
const frozenText = /read.?only|not extensible|define (array|prop)|delete prop|be deleted|in place/;

/** Whether this is the error for an attempt to change a frozen value. */
export function isChangeInPlace(error: unknown): boolean {
  return frozenText.test(textOfTypeError(error));
}

/** Whether `freezeState` or `freezeUntried` has thrown this error. */
export function isStateRefusal(error: unknown): boolean {
  return textOfTypeError(error).startsWith("a state can't have ");
}

/** Empty for any other error. It may be of another realm. */
function textOfTypeError(error: unknown): string {
  const { name, message } = Object(error) as Partial<Error>;
  return name === 'TypeError' && typeof message === 'string' ? message : '';
}

const noPrototype = 'an object without a prototype: use a Map, or {}';

function validatePrototype(value: object): string | null {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null) return noPrototype;
  const isBuffer = value instanceof Uint8Array && prototype !== Uint8Array.prototype;
  return isBuffer ? 'a Buffer: use new Uint8Array(buffer)' : null;
}

/**
 * Returns why a snapshot would restore this object differently, or null. Finds more than
 * `freezeState`, and is slower. Does not check the items of the object.
 */
export function validateRestorable(value: object): string | null {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return null;
  if (!('isPrototypeOf' in value)) return noPrototype;
  if (Array.isArray(value) && value.length <= maxValidatedItems && !isDenseArray(value)) {
    return 'an array with holes or named properties, such as a match: use [...array]';
  }
  const type = [Array, Map, Set, Date].find((each) => value instanceof each);
  if (type === undefined || prototype === type.prototype) return validatePrototype(value);
  return `a subclass of ${type.name}: use ${type.name} itself`;
}

/** Validating a longer array would block the event loop. */
const maxValidatedItems = 10_000;

function isDenseArray(array: readonly unknown[]): boolean {
  // `Object.values` includes named properties. `filter` does not, and both skip holes.
  return [Object.values(array), array.filter(() => true)].every(
    ({ length }) => length === array.length,
  );
}

/**
 * The frozen containers of refused states. They must be validated again: otherwise an invalid
 * constant of a reducer would pass the second time, except on a restarted node.
 */
const unvalidated = new WeakSet();

function freezeEach<T>(value: T, validate?: (value: object) => string | null): T {
  const rest: object[] = [];
  const visited: object[] = [];
  for (let each: unknown = value; isObject(each); each = rest.pop()) {
    const fault = validate?.(each) ?? null;
    if (fault !== null) {
      for (const container of visited) unvalidated.add(container);
      throw new TypeError(`a state can't have ${fault}`);
    }
    if (!freezeContainer(each) && !(validate && unvalidated.delete(each))) continue;
    if (validate) visited.push(each);
    if (Array.isArray(each) || isMap(each) || isSet(each)) {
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
export function freezeContainer(value: unknown): boolean {
  if (!isObject(value) || Object.isFrozen(value)) return false;
  if (isMap(value)) Object.defineProperties(value, { set: refused, ...refusedMethods });
  else if (isSet(value)) Object.defineProperties(value, { add: refused, ...refusedMethods });
  else if (!Array.isArray(value) && !isRecord(value)) return false;
  Object.freeze(value);
  return true;
}

/** `Object.freeze` alone does not protect the items of a Map or a Set. */
const refused = {
  value: () => {
    throw new TypeError("a state can't be changed in place: return a changed copy");
  },
};
const refusedMethods = { delete: refused, clear: refused };
