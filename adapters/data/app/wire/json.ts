/**
 * Writes and reads JSON that keeps each number, and refuses the values that it would change.
 *
 * Any JSON parser can read the text. Infinity is `1e999`, and NaN is a `null` with a tab after it.
 * JSON has no raw tab within a string, so no data can be mistaken for that.
 */

const nan = 'null\t';

/** `JSON.stringify` overflows the stack at a few thousand levels. */
const maxDepth = 1000;

const maxFaults = 100;

type Path = readonly (string | number)[];

interface Fault {
  readonly path: Path;
  readonly message: string;
}

/** Its message names the first fault. */
export class NotJson extends TypeError {
  constructor(
    name: string,
    readonly faults: readonly Fault[],
  ) {
    const [{ path, message }] = faults as [Fault];
    super(`${name} is not JSON: ${textOfPath(path) || 'it'} ${message}`);
  }
}

/**
 * Throws a TypeError with the path of the fault. As usual in JSON, `toJSON` is called, and
 * `undefined` is left out of an object and is null in a list. `name`: such as `the result`.
 */
export function strictJson(value: unknown, name: string): string | undefined {
  if (isPlain(value, maxDepth)) return JSON.stringify(value);
  return writeJson(plainCopy(value, name, false));
}

/** Like `JSON.stringify`, but keeps NaN, Infinity and -0. */
export function writeJson(value: object): string;
export function writeJson(value: unknown): string | undefined;
export function writeJson(given: unknown): string | undefined {
  const write = (item: unknown): string | undefined => {
    const value = hasToJson(item) ? item.toJSON('') : item;
    if (typeof value === 'number') return writeNumber(value);
    if (typeof value !== 'object' || value === null) return JSON.stringify(value);
    if (Array.isArray(value))
      return `[${Array.from(value, (each) => write(each) ?? 'null').join()}]`;
    const fields = Object.entries(value).flatMap(([key, each]) => {
      const text = write(each);
      return text === undefined ? [] : `${JSON.stringify(key)}:${text}`;
    });
    return `{${fields.join()}}`;
  };
  return isPlain(given, maxDepth) ? JSON.stringify(given) : write(given);
}

/** Like `JSON.parse`, for a text of `writeJson`. */
export function parseJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return text.includes(nan) ? withNaN(value, JSON.parse(text.replaceAll(nan, '0'))) : value;
}

function writeNumber(value: number): string {
  if (Number.isNaN(value)) return nan;
  return Object.is(value, -0) ? '-0' : String(value).replace('Infinity', '1e999');
}

/** `marked`: the same value, with 0 for each null that stands for NaN. */
function withNaN(value: unknown, marked: unknown): unknown {
  if (value === null) return marked === null ? null : NaN;
  if (typeof value !== 'object') return value;
  const parts = value as Record<string, unknown>;
  for (const key of Object.keys(parts)) {
    parts[key] = withNaN(parts[key], Reflect.get(marked as object, key));
  }
  return parts;
}

/**
 * Like `strictJson`, for the frame of a page. Of an instance, it writes the data fields. It refuses
 * NaN, Infinity and an invalid date, because a schema may accept the null that JSON makes of them.
 */
export function frameJson(frame: object): string {
  return writeJson(
    isPlain(frame, maxDepth) ? frame : (plainCopy(frame, 'the input', true) as object),
  );
}

/** Short, and on one line: users choose keys. */
export function textOfPath(path: Path): string {
  return JSON.stringify(path.join('.').slice(0, 200)).slice(1, -1);
}

/** The fast path. False: `plainCopy` decides. */
export function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean') return true;
  if (value === null || value === undefined) return true;
  if (typeof value !== 'object') return Number.isFinite(value) && !Object.is(value, -0);
  if (depth === 0) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Date.prototype) return Number.isFinite((value as Date).getTime());
  if (prototype === Array.prototype) {
    for (const item of value as unknown[]) if (!isPlain(item, depth - 1)) return false;
    return true;
  }
  if (prototype !== Object.prototype && prototype !== null) return false;
  for (const key in value) if (!isPlain(value[key as never], depth - 1)) return false;
  return true;
}

function plainCopy(root: unknown, name: string, isInput: boolean): unknown {
  const path: (string | number)[] = [];
  const faults: Fault[] = [];
  const refuse = (fault: string): void => {
    faults.push({ path: [...path], message: `is ${fault}` });
    if (faults.length === maxFaults || path.length === maxDepth) throw new NotJson(name, faults);
  };
  const copy = (given: unknown): unknown => {
    const value = hasToJson(given) ? given.toJSON(String(path.at(-1) ?? '')) : given;
    const fault = faultOf(value, isInput);
    if (fault !== null) return refuse(fault);
    if (typeof value !== 'object' || value === null) return value;
    if (path.length === maxDepth) refuse(`circular, or nested more than ${maxDepth} deep`);
    const isList = Array.isArray(value);
    const result = (isList ? [] : Object.create(null)) as Record<string, unknown>;
    for (const [key, item] of isList ? value.entries() : Object.entries(value)) {
      if (isInput && !isList && typeof item === 'function') continue;
      path.push(key);
      result[key] = copy(item);
      path.pop();
    }
    return result;
  };
  const whole = copy(root);
  if (faults.length > 0) throw new NotJson(name, faults);
  return whole;
}

/** False for a Buffer and an invalid date, whose `toJSON` hides the change. */
function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  if (typeof (value as { toJSON?: unknown } | null)?.toJSON !== 'function') return false;
  if (tagOf(value) === 'Date') return !Number.isNaN(Number(value));
  return !ArrayBuffer.isView(value) && tagOf(Object.getPrototypeOf(value)) !== 'Date';
}

/** Names a number or a date that JSON writes as null. */
function invalidValueOf(value: unknown): string | null {
  if (typeof value === 'number') return Number.isFinite(value) ? null : String(value);
  return tagOf(value) === 'Date' && Number.isNaN(Number(value)) ? 'an invalid date' : null;
}

function faultOf(value: unknown, isInput: boolean): string | null {
  if (isPlain(value, 0) || Array.isArray(value)) return null;
  const invalid = invalidValueOf(value);
  if (typeof value === 'number' && (!isInput || invalid === null)) return null;
  if (invalid !== null) return `${invalid}. Send a valid value, or null`;
  if (ArrayBuffer.isView(value) && 'length' in value) return 'binary data. Send base64, or a list';
  if (typeof value !== 'object') return `a ${typeof value}. Convert it, or leave it out`;
  const [tag, object] = [tagOf(value), value as object];
  if (tag === 'Object' && (isInput || !isInstance(object))) return null;
  // A command without an input may be the listener of a button.
  if (isInput && tag.endsWith('Event')) return null;
  const kind = tag === 'Object' ? object.constructor.name : tag;
  return `of the class ${kind}. Spread a Map, Set or instance; read a selection with entries()`;
}

/** False for plain objects of any realm, also after `byName['__proto__'] = record`. */
function isInstance(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as Partial<{ constructor: unknown }> | null;
  const type = prototype?.constructor;
  return typeof type === 'function' && type.prototype === prototype && type.name !== 'Object';
}

export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}
