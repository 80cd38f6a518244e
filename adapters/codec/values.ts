/**
 * Codecs for commands and snapshots, and the plain values that every wire and disk can hold.
 * Decoding throws only a DecodeError, whatever the bytes.
 */
import { detachTexts } from './detach-texts.js';
import { heapBytesOf } from './heap-bytes.js';
import { encodeApart, trusted } from './isolation.js';
import {
  DecodeError,
  keepTemporary,
  maxBigIntBytes,
  packTemporary,
  unpack,
} from './message-pack.js';
import { inThisRealm, isRecord } from './realms.js';

export { DecodeError } from './message-pack.js';

/**
 * Converts one type of value to bytes and back: a command, or the data of a snapshot. `decode` must
 * undo `encode` on every node, also after a restart.
 */
export interface Codec<T> {
  /**
   * May reuse its buffer, and may give other bytes for an equal value, as encryption does. Equal
   * bytes are needed only for the keys and the compared values of the key-value store, and to get
   * the first result again by a `requestId` of your own. May throw a TypeError.
   */
  encode(value: T): Uint8Array;
  /**
   * Gets bytes that it may change or keep. They are not a Buffer, even if `encode` returns one.
   * Later calls must not change the value. Throws only a DecodeError.
   */
  decode(bytes: Uint8Array): T;
  /**
   * Estimates the heap that the decoded value needs, in bytes, without decoding it. `replica()`
   * refuses commands that need too much. Throws only if `decode` does. Default: `bytes.length`.
   */
  heapBytes?(bytes: Uint8Array): number;
}

/** For values that are bytes already. */
export const byteCodec: Codec<Uint8Array> = /* @__PURE__ */ trusted({
  encode(value) {
    if (ArrayBuffer.isView(value) || (value as unknown) instanceof ArrayBuffer) return value;
    throw new TypeError(
      'this value is no Uint8Array. If it was one, as in a backup, do not save it as JSON. For ' +
        'other values, give the store and the network a codec such as valueCodec(), as their ' +
        'options commands and snapshots',
    );
  },
  decode: (bytes) => new Uint8Array(bytes),
});

/** The options of a store or a network that carries bytes, as those of a `customReplica` do. */
export type WithoutCodecs<Options> = Omit<Options, 'commands' | 'snapshots'> & {
  readonly commands?: undefined;
  readonly snapshots?: undefined;
};

/** Without the option `commands`, both codecs default to `byteCodec`. */
export function withCodecs<Options extends { readonly commands: unknown }>(
  options: Options | WithoutCodecs<Options>,
): Options {
  if (options.commands !== undefined) return options;
  const { snapshots = byteCodec } = options as { readonly snapshots?: unknown };
  return { ...options, commands: byteCodec, snapshots } as unknown as Options;
}

const utf8 = new TextEncoder();
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** For strings, as UTF-8. Refuses a lone surrogate, which UTF-8 can't represent. */
export const textCodec: Codec<string> = /* @__PURE__ */ trusted({
  encode(value) {
    const fault = typeof value === 'string' ? validateValue(value, 0) : 'not a string';
    if (fault !== null) throw new TypeError(`a text can't be encoded: ${fault}`);
    return utf8.encode(value);
  },
  decode(bytes) {
    try {
      return strictUtf8.decode(bytes);
    } catch (cause) {
      throw new DecodeError('invalid UTF-8', { cause });
    }
  },
});

const valueCodecs = new WeakMap<object, Required<ValueCodecOptions>>();

/** For each `encode` of a `valueCodec`, the same without its copy. */
const temporaryEncoders = new WeakMap<object, (value: never) => Uint8Array>();

export interface ValueCodecOptions {
  /** The deepest nesting of arrays and objects. Default 64. */
  readonly depth?: number;
  /** The largest encoded value, in bytes. Default 64 MiB. */
  readonly bytes?: number;
}

/**
 * For plain structured values, as MessagePack: null, undefined, booleans, numbers, bigints,
 * strings, Uint8Arrays, valid Dates, arrays and plain objects of them. `encode` throws a TypeError
 * for anything else, for a lone surrogate and for a key `__proto__`. -0 becomes 0, and an object
 * without a prototype gets `Object.prototype`.
 *
 * As the option `snapshots` of a store or a network, it takes each state that `replica()` takes:
 * also Maps, Sets, and the ordered collections of `immutable` in the state of a `stateMachine`.
 */
export function valueCodec<T>(options: ValueCodecOptions = {}): Codec<T> {
  const { depth = 64, bytes: limit = 64 << 20 } = options;
  const tooLarge = `the value is larger than ${limit} bytes`;
  const encodeTemporary = (given: T): Uint8Array => {
    const isValid = validateValue(given, depth) === null;
    const value = isValid ? given : inThisRealm(given, depth);
    const fault = isValid ? null : validateValue(value, depth);
    if (fault !== null) throw refusal(fault);
    const packed = packTemporary(value);
    if (packed.length > limit) throw new TypeError(tooLarge);
    return packed;
  };
  const encode = (value: T): Uint8Array => new Uint8Array(encodeTemporary(value));
  temporaryEncoders.set(encode, encodeTemporary);
  const codec: Codec<T> = {
    encode,
    decode(bytes) {
      if (bytes.length > limit) throw new DecodeError(tooLarge);
      return detachTexts(unpack(bytes, { depth }), bytes.length) as T;
    },
    heapBytes: (bytes) => heapBytesOf(bytes, { depth }),
  };
  valueCodecs.set(trusted(codec), { depth, bytes: limit });
  return Object.defineProperty(codec, '$options', { value: { ...options } });
}

/** Encodes with any codec. The bytes are valid only until the next call of an encoder. */
export function encodeForCopy<T>(codec: Codec<T>, value: T): Uint8Array {
  const encode = temporaryEncoders.get((codec as Record<'encode', object>).encode);
  return encode ? encode(value as never) : codec.encode(value);
}

/** As `encodeApart`, for bytes that are sent or stored soon: short ones share Node's pool. */
export function encodeBriefly<T>(codec: Codec<T>, value: T): Uint8Array {
  const encode = temporaryEncoders.get((codec as Record<'encode', object>).encode);
  return encode ? keepTemporary(encode(value as never)) : encodeApart(codec, value);
}

/** The options with which `valueCodec` has made this codec. Undefined for any other codec. */
export function optionsOfValueCodec(codec: object | undefined): ValueCodecOptions | undefined {
  const { $options } = Object(codec) as { readonly $options?: ValueCodecOptions };
  return Object.hasOwn(Object(codec) as object, '$options') ? $options : undefined;
}

/** Undefined unless this copy of rxraft has made the codec with `valueCodec`. */
export function limitsOfValueCodec(codec: object): Required<ValueCodecOptions> | undefined {
  return valueCodecs.get(codec);
}

/** Whether the codec is known to return new bytes, which need no further copy. */
export function makesNewBytes(codec: object): boolean {
  return codec === textCodec || valueCodecs.has(codec);
}

const refused = "a value can't be encoded: ";

export function refusal(fault: string): TypeError {
  return new TypeError(refused + fault);
}

export function isRefusal(error: unknown): boolean {
  return error instanceof TypeError && error.message.startsWith(refused);
}

/**
 * Returns why a value is not plain data, or null if it is. Plain data is null, undefined, booleans,
 * numbers, bigints of at most 1,024 bytes, strings, Uint8Arrays, valid Dates, arrays and plain
 * objects of them, nested at most `depth` deep.
 */
export function validateValue(value: unknown, depth: number): string | null {
  if (typeof value === 'string') return value.isWellFormed() ? null : 'a lone surrogate';
  if (typeof value === 'function' || typeof value === 'symbol') return `a ${typeof value}`;
  if (typeof value === 'bigint') {
    const isShort = BigInt.asIntN(8 * maxBigIntBytes, value) === value;
    return isShort ? null : `a bigint of more than ${maxBigIntBytes} bytes`;
  }
  if (typeof value !== 'object' || value === null) return null;
  if (value instanceof Uint8Array) return null;
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? 'an invalid date' : null;
  if (depth === 0) return 'nested too deeply, or circular';
  if (Array.isArray(value)) return firstFault(value, depth);
  return isRecord(value) ? faultOfRecord(value, depth) : 'it is not a plain object';
}

/** The fault of a key goes before that of a value. */
function faultOfRecord(record: object, depth: number): string | null {
  if (Object.hasOwn(record, '__proto__')) return 'a key __proto__';
  let fault: string | null = null;
  // Unlike `Object.keys`, this loop allocates nothing.
  for (const key in record) {
    if (!Object.prototype.hasOwnProperty.call(record, key)) continue;
    const faultOfKey = validateValue(key, 0);
    if (faultOfKey !== null) return faultOfKey;
    fault ??= validateValue(record[key as never], depth - 1);
  }
  return fault;
}

function firstFault(values: readonly unknown[], depth: number): string | null {
  for (const value of values) {
    const fault = validateValue(value, depth - 1);
    if (fault !== null) return fault;
  }
  return null;
}

/** The longest header of a MessagePack list, map, string or byte string. */
export const headerBytes = 5;

/**
 * The size of a value on a wire or a disk, in bytes: exact for bytes and strings, an upper bound
 * for anything else. Stops counting beyond `limit`, so that it returns for a circular value too.
 */
export function sizeOfValue(value: unknown, limit = Infinity): number {
  if (typeof value === 'string') return textBytes(value);
  if (ArrayBuffer.isView(value)) return value.byteLength;
  const rest: unknown[] = [value];
  let bytes = 0;
  while (rest.length > 0 && bytes <= limit) {
    const each = rest.pop();
    bytes += ownBytes(each);
    if (typeof each !== 'object' || each === null || ArrayBuffer.isView(each)) continue;
    if (Array.isArray(each)) for (const item of each as unknown[]) rest.push(item);
    else for (const entry of Object.entries(each)) rest.push(...entry);
  }
  return bytes;
}

/** Without the bytes of what it contains. */
export function ownBytes(value: unknown): number {
  if (typeof value === 'number') return 9;
  if (typeof value === 'string') return headerBytes + textBytes(value);
  if (typeof value === 'bigint') return headerBytes + 9 + value.toString(16).length / 2;
  if (ArrayBuffer.isView(value)) return headerBytes + value.byteLength;
  if (value instanceof Date) return 15;
  return headerBytes;
}

const notAscii = /[\x80-\uffff]/;

/** From this length on, encoding a text is faster than searching it. */
const longTextLength = 256;
let encoded: Uint8Array | undefined;

/** The length in UTF-8. */
export function textBytes(text: string): number {
  if (text.length >= longTextLength) return encodedBytes(text);
  let bytes = text.length;
  // The pattern recognizes long ASCII texts several times as fast as the loop.
  if (bytes > 16 && !notAscii.test(text)) return bytes;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit < 0x80) continue;
    // Each half of a surrogate pair counts for two of its four bytes.
    bytes += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2;
  }
  return bytes;
}

function encodedBytes(text: string): number {
  let bytes = 0;
  for (let at = 0; at < text.length;) {
    const { read, written } = utf8.encodeInto(text.slice(at), (encoded ??= new Uint8Array(65_536)));
    at += read;
    bytes += written;
  }
  return bytes;
}
