/** Finds the part of a command that `valueCodec` would refuse, or decode as something else. */
import { stepTo, tagOf } from './difference.js';
import { maxBigIntBytes } from './message-pack.js';
import { isDate, isRecord } from './realms.js';
import { validateValue } from './values.js';

/** The fault of a command whose encoding is certainly longer than the limit. */
export const tooLarge = 'the command is too large';

/**
 * Returns the path, the kind of the value and the remedy, or `tooLarge`, or null. A shared object
 * counts each time that it occurs. Throws what a getter throws.
 */
export function faultOfCommand(command: unknown, depth: number, maxBytes: number): string | null {
  const search = new Search(maxBytes);
  const fault = search.faultOf(command, depth);
  if (fault === null || fault === tooLarge) return fault;
  const steps = search.steps.reverse();
  const visited = new Set<unknown>();
  let path = 'command';
  for (const { owner, key } of steps) {
    if (visited.has(owner)) return `${path} is an object that contains itself. Send an id instead`;
    visited.add(owner);
    path += stepTo(key);
  }
  return `${path} ${fault}`;
}

class Search {
  /** From the fault up to the command. */
  readonly steps: { readonly owner: object; readonly key: string | number }[] = [];

  constructor(private bytesLeft: number) {}

  faultOf(value: unknown, depth: number): string | null {
    this.bytesLeft -= typeof value === 'string' ? 1 + value.length : 1;
    if (this.bytesLeft < 0) return tooLarge;
    if (typeof value !== 'object' || value === null) {
      return validateValue(value, 0) === null ? null : faultOfLeaf(value);
    }
    const isList = Array.isArray(value);
    if (!isList && !isRecord(value)) {
      if (ArrayBuffer.isView(value)) this.bytesLeft -= value.byteLength;
      return faultOfInstance(value);
    }
    if (depth <= 0) return 'is nested too deeply. Send a flatter value';
    return isList ? this.faultOfList(value, depth) : this.faultOfRecord(value, depth);
  }

  private faultOfList(list: readonly unknown[], depth: number): string | null {
    if (list.constructor !== Array && classOf(list) !== 'Array') {
      return `is ${kindOf(list)}. Send Array.from(it) instead`;
    }
    for (let at = 0; at < list.length; at += 1) {
      const fault = this.faultOf(list[at], depth - 1);
      if (fault !== null) return this.within(list, at, fault);
    }
    return null;
  }

  private faultOfRecord(record: object, depth: number): string | null {
    if (Object.hasOwn(record, '__proto__')) return 'has a key __proto__. Rename that key';
    for (const key in record) {
      if (!Object.prototype.hasOwnProperty.call(record, key)) continue;
      this.bytesLeft -= key.length;
      if (validateValue(key, 0) !== null) return `has a key with ${loneSurrogate}`;
      const fault = this.faultOf(record[key as never], depth - 1);
      if (fault !== null) return this.within(record, key, fault);
    }
    return null;
  }

  private within(owner: object, key: string | number, fault: string): string {
    this.steps.push({ owner, key });
    return fault;
  }
}

const loneSurrogate = 'a lone surrogate. Call toWellFormed() on it';

function faultOfLeaf(value: unknown): string {
  if (typeof value === 'string') return `is a text with ${loneSurrogate}`;
  if (typeof value !== 'bigint') return `is ${kindOf(value)}. Leave it out, or send a name instead`;
  return `is a bigint of more than ${maxBigIntBytes} bytes. Send a text instead`;
}

function faultOfInstance(value: object): string | null {
  if (isDate(value) && !addsMethods(value)) {
    return Number.isNaN(value.getTime()) ? 'is an invalid Date. Send a valid one, or null' : null;
  }
  if (classOf(value) === 'Uint8Array' && ArrayBuffer.isView(value)) return null;
  return `is ${kindOf(value)}. Send ${remedies[tagOf(value)] ?? 'plain data'} instead`;
}

const remedies: Readonly<Record<string, string>> = {
  Uint8Array: 'new Uint8Array(it) or a text',
  ArrayBuffer: 'new Uint8Array(it)',
  Date: 'new Date(it)',
  Map: 'an array of its entries',
  Set: 'an array of its items',
  Object: 'a plain object with its data',
};

/** The name of the class, which is the same in each realm. */
export function classOf(value: object): string {
  if (isRecord(value)) return 'Object';
  const { constructor } = Object.getPrototypeOf(value) as { readonly constructor?: unknown };
  return typeof constructor === 'function' ? constructor.name : '';
}

/** Whether the class of an object adds something to the built-in one, as Buffer does. */
export function addsMethods(value: object): boolean {
  const builtIn = tagOf(value);
  for (let each = value; !isRecord(each) && classOf(each) !== builtIn;) {
    each = Object.getPrototypeOf(each) as object;
    if (Reflect.ownKeys(each).some((key) => key !== 'constructor')) return true;
  }
  return false;
}

/** Such as `a Map` or `NaN`. It shows no content, because that may be a secret. */
export function kindOf(value: unknown): string {
  if (Object.is(value, -0)) return '-0';
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object') return typeof value === 'string' ? 'a text' : `a ${typeof value}`;
  // Fake timers make dates of a subclass.
  const name = isDate(value) && !addsMethods(value) ? 'Date' : classOf(value);
  if (name === 'Array') return 'an array';
  if (isRecord(value)) {
    return Object.getPrototypeOf(value) === null ? 'an object without a prototype' : 'an object';
  }
  if (name === '' || name === 'Object') return 'an object with a prototype of its own';
  if (name !== tagOf(value) && name !== 'Buffer') return `an instance of ${name}`;
  return `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`;
}
