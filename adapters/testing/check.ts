/** Assertions of the acceptance suites. They throw plain Errors, to work with any test runner. */
import { isOrderedImmutable } from '../codec/immutable.js';

/** Throws an Error with the message unless the condition holds. */
export function check(condition: unknown, message: string): asserts condition {
  if (!condition) throw new Error(message);
}

/** Throws an Error that shows both values unless they are structurally equal. */
export function checkEqual(actual: unknown, expected: unknown, message: string): void {
  if (same(actual, expected)) return;
  throw new Error(`${message}\n  actual:   ${show(actual)}\n  expected: ${show(expected)}`);
}

/** A missing property differs from an undefined one, -0 differs from 0, NaN equals NaN. */
export function same(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (a instanceof Uint8Array && b instanceof Uint8Array) return sameItems(a, b);
  if (a instanceof Error && b instanceof Error) return sameErrors(a, b);
  if (a instanceof Date && b instanceof Date) return a.getTime() === b.getTime();
  if (a instanceof Map && b instanceof Map) return same([...a], [...b]);
  if (a instanceof Set && b instanceof Set) return same([...a], [...b]);
  if (Array.isArray(a) && Array.isArray(b)) return sameItems(a, b);
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  // The fields of an immutable collection include caches, and depend on its history.
  if (isOrderedImmutable(a)) return same([...a], [...(b as typeof a)]);
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every((key) => Object.hasOwn(b, key) && same(propertyOf(a, key), propertyOf(b, key)))
  );
}

/** Besides the name and the message, these fields tell two errors apart if both have them. */
const errorFields = ['code', 'data'];

function sameErrors(a: Error, b: Error): boolean {
  const shared = errorFields.filter((key) => key in a && key in b);
  return (
    String(a) === String(b) && shared.every((key) => same(propertyOf(a, key), propertyOf(b, key)))
  );
}

function describeError(error: Error): unknown {
  const fields = errorFields
    .filter((key) => key in error)
    .map((key) => [key, propertyOf(error, key)] as const);
  return fields.length === 0
    ? String(error)
    : { error: String(error), ...Object.fromEntries(fields) };
}

function sameItems(a: ArrayLike<unknown>, b: ArrayLike<unknown>): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at += 1) if (!same(a[at], b[at])) return false;
  return true;
}

function propertyOf(value: object, key: string): unknown {
  return (value as Record<string, unknown>)[key];
}

/** The value as text, shortened if it is long. */
export function show(value: unknown): string {
  const text = JSON.stringify(value, function (this: object, key: string, json: unknown) {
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
    return json;
  });
  return text.length > 2000 ? `${text.slice(0, 2000)}…` : text;
}
