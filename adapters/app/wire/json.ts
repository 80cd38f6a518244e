/** Writes JSON, warns of values that change their type, and refuses those that lose content. */

/** `JSON.stringify` overflows the stack at a few thousand levels. */
const maxDepth = 1000;

const maxFaults = 100;

type Path = readonly (string | number)[];

type Warn = (text: string) => void;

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
 * It calls `warn` at most once, for the first value that changes its type, such as NaN.
 */
export function strictJson(value: unknown, name: string, warn?: Warn): string | undefined {
  return JSON.stringify(isPlain(value, maxDepth) ? value : plainCopy(value, name, false, warn));
}

/**
 * Like `strictJson`, for the frame of a page. Of an instance, it writes the data fields. It refuses
 * NaN, Infinity and an invalid date, because a schema may accept the null that JSON makes of them.
 */
export function frameJson(frame: object, warn: Warn): string {
  return JSON.stringify(
    isPlain(frame, maxDepth) ? frame : plainCopy(frame, 'the input', true, warn),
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
  if (typeof value !== 'object') return Number.isFinite(value);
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

function plainCopy(root: unknown, name: string, isInput: boolean, warn?: Warn): unknown {
  const path: (string | number)[] = [];
  const faults: Fault[] = [];
  let warning: string | undefined;
  const refuse = (fault: string): void => {
    faults.push({ path: [...path], message: `is ${fault}` });
    if (faults.length === maxFaults || path.length === maxDepth) throw new NotJson(name, faults);
  };
  const copy = (given: unknown): unknown => {
    const value = hasToJson(given) ? given.toJSON(String(path.at(-1) ?? '')) : given;
    const change = changeOf(value, isInput);
    if (change !== null) {
      const place = path.length > 0 ? ` at ${textOfPath(path)}` : '';
      warning ??= `${name} has ${change.from}${place}, which arrives as ${change.to}`;
      return value;
    }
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
  if (warning !== undefined) warn?.(warning);
  return whole;
}

/** False for a Buffer and an invalid date, whose `toJSON` hides the change. */
function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  if (typeof (value as { toJSON?: unknown } | null)?.toJSON !== 'function') return false;
  if (tagOf(value) === 'Date') return !Number.isNaN(Number(value));
  return !ArrayBuffer.isView(value) && tagOf(Object.getPrototypeOf(value)) !== 'Date';
}

/** What JSON makes of a value whose type it lacks, with advice. Null for all other values. */
function changeOf(value: unknown, isInput: boolean): { from: string; to: string } | null {
  if (isPlain(value, 0)) return null;
  const invalid = invalidValueOf(value);
  if (invalid !== null) {
    return isInput ? null : { from: invalid, to: 'null: send null or a valid value' };
  }
  if (isInput && (typeof value === 'symbol' || typeof value === 'function')) {
    return { from: `a ${typeof value}`, to: 'undefined, or as null in a list: leave it out' };
  }
  const isTypedArray = ArrayBuffer.isView(value) && 'length' in value;
  return isTypedArray ? { from: 'binary data', to: 'an object: send base64 or a list' } : null;
}

/** Names a number or a date that JSON writes as null. */
function invalidValueOf(value: unknown): string | null {
  if (typeof value === 'number') return Number.isFinite(value) ? null : String(value);
  return tagOf(value) === 'Date' && Number.isNaN(Number(value)) ? 'an invalid date' : null;
}

function faultOf(value: unknown, isInput: boolean): string | null {
  if (isPlain(value, 0) || Array.isArray(value)) return null;
  const invalid = invalidValueOf(value);
  if (invalid !== null) return `${invalid}. Send a valid value, or null`;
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
