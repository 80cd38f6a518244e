/**
 * Shows whether a command has changed in place, as an operator between the network and the store
 * may do. Its parts are one flat list, so that a comparison allocates nothing:
 *
 *     the command, and then for each object within it:
 *     an array        the array, its prototype, its length, each item, `end`
 *     a record        the record, its prototype, each key with its value, `end`
 *     a Date, bytes   the object, its prototype, `whole`, its content, `end`
 */
import { isRecord } from '../../codec/realms.js';

const whole = Symbol('whole');
const end = Symbol('end');

/** Null beyond `maxParts`, or if the command has an instance of a class, which may hide parts. */
export function partsOf(command: unknown, maxParts: number): unknown[] | null {
  const parts = [command];
  const rest: object[] = isObject(command) ? [command] : [];
  for (let object = rest.pop(); object !== undefined; object = rest.pop()) {
    if (parts.length > maxParts) return null;
    const type: unknown = Object.getPrototypeOf(object);
    parts.push(object, type);
    if (Array.isArray(object)) {
      if (type !== Array.prototype) return null;
      parts.push(object.length);
      for (const item of object as unknown[]) {
        parts.push(item);
        if (isObject(item)) rest.push(item);
      }
    } else if (isRecord(object)) {
      for (const key in object) {
        const item: unknown = object[key as never];
        parts.push(key, item);
        if (isObject(item)) rest.push(item);
      }
    } else if (
      type === Date.prototype ||
      type === Uint8Array.prototype ||
      type === Buffer.prototype
    ) {
      parts.push(whole, contentOf(object as Date | Uint8Array));
    } else {
      return null;
    }
    parts.push(end);
  }
  return parts;
}

/** Whether `partsOf` would return the same parts again. */
export function hasParts(command: unknown, parts: readonly unknown[]): boolean {
  let at = 0;
  const isNext = (part: unknown): boolean => Object.is(part, parts[at++]);
  if (!isNext(command)) return false;
  while (at < parts.length) {
    const object = parts[at++] as object;
    if (!isNext(Object.getPrototypeOf(object))) return false;
    if (Array.isArray(object)) {
      if (!isNext(object.length)) return false;
      for (const item of object as unknown[]) if (!isNext(item)) return false;
    } else if (parts[at] === whole) {
      if (!isNext(whole) || !isNext(contentOf(object as Date | Uint8Array))) return false;
    } else {
      for (const key in object) if (!isNext(key) || !isNext(object[key as never])) return false;
    }
    if (!isNext(end)) return false;
  }
  return true;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function contentOf(value: Date | Uint8Array): number | string {
  if (value instanceof Date) return value.getTime();
  return Buffer.from(value.buffer, value.byteOffset, value.length).toString('latin1');
}
