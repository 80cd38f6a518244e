/** Turns the instances that a server passes into plain data, and names what can't be encoded. */
import { isDate, isRecord, validateValue } from '../../../codec/internal.js';
import type { InputIssue } from '../wire/errors.js';
import { isPlain, tagOf } from '../wire/json.js';
import { maxIssues } from './schema.js';

/** That of `plainValues`. */
const maxDepth = 64;

/**
 * Replaces each instance with its fields and getters. The data is complete only without issues.
 *
 * - `input`: calls `toJSON` and leaves other methods out, as a page does.
 * - `json`: an input that was parsed from text, in which Infinity is an overflow.
 * - `user`: a method is an issue, because no schema checks the copy, and rights may depend on it.
 */
export function plainData(
  root: unknown,
  kind: 'input' | 'json' | 'user',
): { readonly data: unknown; readonly issues: readonly InputIssue[] } {
  const issues: InputIssue[] = [];
  const path: (string | number)[] = [];
  const add = (fault: string | null): void => {
    if (fault !== null) issues.push({ path: [...path], message: `can't be encoded: ${fault}` });
  };
  const leaf = (value: unknown): unknown => {
    const isOverflow = kind === 'json' && (value === Infinity || value === -Infinity);
    add(isOverflow ? 'the number is too large' : validateValue(value, maxDepth - path.length));
    return value;
  };
  const copy = (given: unknown): unknown => {
    const isConverted = kind === 'input' && hasToJson(given);
    const value = isConverted ? given.toJSON(String(path.at(-1) ?? '')) : given;
    if (typeof value !== 'object' || value === null) return leaf(value);
    if (isDate(value)) return leaf(new Date(value));
    if (tagOf(value) === 'Uint8Array') return new Uint8Array(value as Uint8Array);
    const isList = Array.isArray(value);
    const hasParts = isList || isRecord(value) || tagOf(value) === 'Object';
    if (!hasParts || path.length === maxDepth) return leaf(value);
    const result = (isList ? [] : {}) as Record<string, unknown>;
    for (const key of isList ? value.keys() : membersOf(value)) {
      if (issues.length >= maxIssues) break;
      const item: unknown = Reflect.get(value, key);
      if (kind === 'input' && !isList && typeof item === 'function') continue;
      path.push(key);
      add(key === '__proto__' ? 'a key __proto__' : validateValue(key, 0));
      result[key] = copy(item);
      path.pop();
    }
    const isEmptied = !isList && !isRecord(value) && Object.keys(result).length === 0;
    if (isEmptied && membersOf(value).size > 0) add('an instance with only methods: add toJSON');
    return result;
  };
  const isValid =
    validateValue(root, maxDepth) === null && (kind !== 'json' || isPlain(root, maxDepth));
  return { data: isValid ? root : copy(root), issues };
}

/** False for dates and bytes, which keep their types. */
function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  if (typeof value !== 'object' || isDate(value) || ArrayBuffer.isView(value)) return false;
  return typeof (value as { toJSON?: unknown } | null)?.toJSON === 'function';
}

/** The names of its own fields, and of the getters and methods of its classes. */
function membersOf(value: object): Set<string> {
  const names = new Set(Object.keys(value));
  let owner = value;
  while (!isRecord(owner)) {
    owner = Object.getPrototypeOf(owner) as object;
    for (const name of Object.getOwnPropertyNames(owner)) {
      if (name !== 'constructor') names.add(name);
    }
  }
  return names;
}
