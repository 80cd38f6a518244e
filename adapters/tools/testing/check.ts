/** Assertions of the acceptance suites. They throw plain Errors, to work with any test runner. */
import {
  addsMethods,
  classOf,
  differenceOf,
  isRecord,
  kindOf,
  marksOf,
  tagOf,
} from '../../codec/internal.js';

/** Throws an Error with the message unless the condition holds. */
export function check(condition: unknown, message: string): asserts condition {
  if (!condition) throw new Error(message);
}

/** Throws an Error that shows both values unless they are structurally equal. */
export function checkEqual(actual: unknown, expected: unknown, message: string): void {
  if (same(actual, expected)) return;
  throw new Error(`${message}\n  actual:   ${show(actual)}\n  expected: ${show(expected)}`);
}

/**
 * Compares by content and class. A missing property differs from an undefined one, -0 differs from
 * 0, NaN equals NaN, and a Buffer equals a Uint8Array. An error needs the name, the message and
 * each enumerable field of the expected one.
 */
export function same(actual: unknown, expected: unknown, depth = 3): boolean {
  const judge = (a: unknown, b: unknown): boolean | undefined => verdictOf(a, b, depth);
  return differenceOf(actual, expected, { keys: 'withSymbols', judge }) === null;
}

/** `depth` limits the nesting of errors and getters, because a getter can make new objects. */
function verdictOf(a: unknown, b: unknown, depth: number): boolean | undefined {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (isError(a) && isError(b)) {
    const hasSame = (key: string): boolean =>
      same(propertyOf(a, key), propertyOf(b, key), depth - 1);
    return (
      a.name === b.name && a.message === b.message && (depth < 1 || fieldsOf(b).every(hasSame))
    );
  }
  if (isRecord(a) && isRecord(b)) return kindOf(a) === kindOf(b) && undefined;
  if (Array.isArray(a) || ArrayBuffer.isView(a) || builtIns.includes(tagOf(a))) return undefined;
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  if (marksOf(a).length > 0 || depth < 1) return undefined;
  const shown = shownBy(a);
  // The content of a Promise, a WeakMap or a class with only private fields can't be read.
  const isOpaque = shown.length + Object.keys(a).length === 0 && hasHiddenContent(a);
  return !isOpaque && same(shown, shownBy(b), depth - 1) && undefined;
}

/** `differenceOf` knows the content of these. */
const builtIns = ['Date', 'Map', 'Set', 'RegExp', 'ArrayBuffer', 'Number', 'String', 'Boolean'];

function isError(value: object): value is Error {
  return value instanceof Error || tagOf(value) === 'Error';
}

function hasHiddenContent(instance: object): boolean {
  return tagOf(instance) !== 'Object' || addsMethods(instance);
}

/** What the getters of an instance return, and its methods that convert it. */
function shownBy(instance: object): unknown[] {
  const shown: unknown[] = [];
  for (let owner = instance; !isRecord(owner);) {
    owner = Object.getPrototypeOf(owner) as object;
    if (Object.hasOwn(owner, 'isPrototypeOf')) break;
    for (const key of Reflect.ownKeys(owner)) {
      const isGetter = Object.getOwnPropertyDescriptor(owner, key)?.get !== undefined;
      if (isGetter || conversions.includes(key)) shown.push(resultOf(instance, key, isGetter));
    }
  }
  return shown;
}

const conversions = ['toJSON', 'toString', 'valueOf', 'entries'] as readonly PropertyKey[];

function resultOf(instance: object, key: PropertyKey, isGetter: boolean): unknown {
  try {
    const member: unknown = Reflect.get(instance, key);
    if (isGetter) return member;
    const result: unknown = Reflect.apply(member as () => unknown, instance, []);
    return key === 'entries' ? Array.from(result as Iterable<unknown>) : result;
  } catch (error) {
    return error;
  }
}

/** Such as `outcome`, `code` and `data`. Two errors of one kind may have different causes. */
function fieldsOf(error: Error): string[] {
  return Object.keys(error).filter(
    (key) =>
      !['name', 'message', 'stack', 'cause'].includes(key) && propertyOf(error, key) !== undefined,
  );
}

function describeError(error: Error): unknown {
  const fields = fieldsOf(error).map((key) => [key, propertyOf(error, key)] as const);
  return fields.length === 0
    ? String(error)
    : { error: String(error), ...Object.fromEntries(fields) };
}

function propertyOf(value: object, key: string): unknown {
  return (value as Record<string, unknown>)[key];
}

/** The value as text, shortened if it is long. */
export function show(value: unknown): string {
  try {
    const text = stringify(value);
    return text.length > 2000 ? `${text.slice(0, 2000)}…` : text;
  } catch {
    return `(${kindOf(value)} that is circular, or can't be read)`;
  }
}

function stringify(value: unknown): string {
  return JSON.stringify(value, function (this: object, key: string, json: unknown) {
    // The value before its `toJSON`.
    const each = propertyOf(this, key);
    if (typeof each === 'bigint') return `${each}n`;
    if (each === undefined) return '(undefined)';
    if (typeof each === 'function' || typeof each === 'symbol') return `(${typeof each})`;
    if (typeof each === 'number' && !Number.isFinite(each)) return String(each);
    if (Object.is(each, -0)) return '-0';
    if (each instanceof Map) return { Map: [...each] };
    if (each instanceof Set) return { Set: [...each] };
    if (each instanceof Error) return describeError(each);
    if (each instanceof Uint8Array) return `${each.length} bytes ${each.subarray(0, 16).join()}`;
    if (each instanceof RegExp) return String(each);
    if (each instanceof ArrayBuffer) return { ArrayBuffer: new Uint8Array(each) };
    const isInstance = typeof each === 'object' && each !== null && !isRecord(each);
    if (!isInstance || Array.isArray(each) || each instanceof Date) return json;
    if (json !== each) return { [classOf(each)]: json };
    return { [classOf(each)]: Object.keys(each).length > 0 ? { ...each } : shownBy(each) };
  });
}
