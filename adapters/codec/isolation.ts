/**
 * Keeps a user's codec apart from the buffers of rxraft. The codec may write each value into the
 * same buffer, decode in place, or return values that refer to the bytes. So rxraft copies what
 * `encode` returns, and gives `decode` a copy that begins at the start of its own buffer.
 */
import type { Codec } from './values.js';

const trustedFunctions = /* @__PURE__ */ new WeakSet();

/** Marks a codec of rxraft that does none of that, and so needs no copies. */
export function trusted<T>(codec: Codec<T>): Codec<T> {
  for (const name of ['encode', 'decode']) trustedFunctions.add(Reflect.get(codec, name) as object);
  return codec;
}

/** Whether this is `encode` or `decode` of a trusted codec. */
export function isTrusted(method: unknown): boolean {
  return trustedFunctions.has(method as object);
}

export function isTrustedCodec(codec: object): boolean {
  const { encode, decode } = Object(codec) as Record<string, unknown>;
  return isTrusted(encode) && isTrusted(decode);
}

/** A Buffer stays a Buffer. A value that is no byte array stays as it is. */
export function copyIfBytes<T>(value: T): T {
  if (value instanceof ArrayBuffer) return value.slice(0) as T;
  // The own `slice` of a Buffer does not copy.
  const isTyped = ArrayBuffer.isView(value) && 'length' in value;
  return isTyped ? (Uint8Array.prototype.slice.call(value) as T) : value;
}

let hasWarned = false;

function toStringWithWarning(this: Uint8Array): string {
  if (!hasWarned) {
    console.warn(
      'rxraft: decode, unpack or load has called toString on a Uint8Array, which gives numbers ' +
        "instead of a text. Saved bytes don't stay a Buffer: write Buffer.from(bytes).toString()",
    );
  }
  hasWarned = true;
  return this.join();
}

/**
 * `copyIfBytes` for the user's `decode`, `unpack` or `load`. If that expects a Buffer, the missing
 * methods throw, but `toString` would give a wrong text in silence. So the copy's own one warns.
 */
export function copyToDecode<T>(value: T): T {
  const copy = copyIfBytes(value);
  if (!(copy instanceof Uint8Array) || 'readUInt8' in copy) return copy;
  const property = { value: toStringWithWarning, writable: true, configurable: true };
  return Object.defineProperty(copy, 'toString', property);
}

export function encodeApart<T>(codec: Codec<T>, value: T): Uint8Array {
  const bytes = codec.encode(value);
  return isTrusted((codec as Record<'encode', unknown>).encode) ? bytes : copyIfBytes(bytes);
}

export function decodeApart<T>(codec: Codec<T>, bytes: Uint8Array): T {
  const isSafe = isTrusted((codec as Record<'decode', unknown>).decode);
  return codec.decode(isSafe ? bytes : copyToDecode(bytes));
}

/** The same as a codec. A trusted one stays as it is, and so does a missing one. */
export function isolated<T>(codec: Codec<T>): Codec<T> {
  if (!codec || isTrustedCodec(codec)) return codec;
  return trusted({
    encode: (value) => encodeApart(codec, value),
    decode: (bytes) => decodeApart(codec, bytes),
    heapBytes: (bytes) => codec.heapBytes?.(copyIfBytes(bytes)) ?? bytes.length,
  });
}
