/** Checks that a user's codec for snapshots gives back what it got, before the log is cut. */
import { errorMessage } from '../errors.js';
import { isCollection } from './immutable.js';
import { decodeApart, encodeApart, isTrusted, trusted } from './isolation.js';
import { isDate, isMap, isObject, isRecord, isSet } from './realms.js';
import { classNameOf, pathAlong } from './restorable.js';
import { savedData } from './sealed-state.js';
import type { Codec } from './values.js';
import { refusal } from './values.js';

/** Its `encode` decodes the bytes again, and throws a TypeError if the data has changed. */
export function checkedCodec<S>(codec: Codec<S>): Codec<S> {
  const { encode } = Object(codec) as Record<string, unknown>;
  if (typeof encode !== 'function' || isTrusted(encode)) return codec;
  return trusted({
    encode: (data) => {
      const bytes = encodeApart(codec, data);
      // The store names the fault of anything else.
      if (ArrayBuffer.isView(bytes) || (bytes as unknown) instanceof ArrayBuffer) {
        requireSame(data, decoded(codec, bytes));
      }
      return bytes;
    },
    decode: (bytes) => decodeApart(codec, bytes),
  });
}

function decoded<S>(codec: Codec<S>, bytes: ArrayBufferView | ArrayBuffer): S {
  try {
    if (!ArrayBuffer.isView(bytes)) return decodeApart(codec, new Uint8Array(bytes));
    return decodeApart(codec, new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  } catch (error) {
    throw refusal(`the codec snapshots can't decode its own bytes: ${errorMessage(error)}`);
  }
}

/**
 * Like a fingerprint, it ignores the order of keys, fields that are undefined, and the sign of 0.
 * The user's `load` can restore a class from its fields, or from what its `toJSON` returns.
 */
function requireSame(data: unknown, copy: unknown): void {
  const hasLoad = savedData.has(data as object);
  const chain: unknown[] = [];
  const compare = (one: unknown, other: unknown): void => {
    if (one === other || Object.is(one, other) || (isObject(one) && chain.includes(one))) return;
    const isOtherKind = kindOf(one) !== kindOf(other);
    const { toJSON } = Object(one) as { toJSON?: unknown };
    const isBytes = ArrayBuffer.isView(one) && ArrayBuffer.isView(other);
    const isConverted = hasLoad && isOtherKind && !isBytes && typeof toJSON === 'function';
    chain.push(one);
    if (isConverted) compare(toJSON.call(one), other);
    else if ((isOtherKind && !hasLoad) || !compareParts(one, other, compare)) {
      const change = isOtherKind ? `${kindOf(one)} as ${kindOf(other)}` : `${kindOf(one)} changed`;
      throw refusal(`the codec snapshots gives back ${change} (at ${pathAlong(chain)})`);
    }
    chain.pop();
  };
  compare(data, copy);
}

/** Returns false if the two differ at this level. */
function compareParts(
  one: unknown,
  other: unknown,
  compare: (one: unknown, other: unknown) => void,
): boolean {
  if (!isObject(one) || !isObject(other)) return false;
  if (isDate(one)) return isDate(other) && Object.is(one.getTime(), other.getTime());
  const [items, others] = [itemsOf(one), itemsOf(other)];
  if (items !== null || others !== null) {
    if (items === null || items.length !== others?.length) return false;
    for (let at = 0; at < items.length; at += 1) compare(items[at], others[at]);
    return true;
  }
  for (const key of Object.keys(one)) compare(one[key], other[key]);
  return Object.keys(other).every((key) => Object.hasOwn(one, key) || other[key] === undefined);
}

function itemsOf(value: object): ArrayLike<unknown> | null {
  if (Array.isArray(value)) return value as unknown[];
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  }
  const hasItems = isMap(value) || isSet(value) || isCollection(value);
  return hasItems ? [...(value as Iterable<unknown>)] : null;
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined || Number.isNaN(value)) return String(value);
  if (!isObject(value)) return `a ${typeof value}`;
  if (!('isPrototypeOf' in value)) return 'an object without a prototype';
  return isRecord(value) ? 'a plain object' : `an instance of ${classNameOf(value)}`;
}
