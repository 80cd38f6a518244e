/** Keys and values in JSON. */
import { isUtf8 } from 'node:buffer';
import type { Codec } from '../../codec/values.js';
import { textCodec } from '../../codec/values.js';
import { NotApplied } from '../../errors.js';
import { TypedTransactions } from '../transactions/typed.js';
import type { Query } from './input.js';
import { textIn } from './input.js';

const base64: Codec<unknown> = {
  encode(text) {
    if (typeof text !== 'string') throw new TypeError('give a string');
    // Unlike Buffer, `atob` refuses invalid characters.
    return new Uint8Array(Buffer.from(atob(text), 'latin1'));
  },
  decode: (bytes) => Buffer.from(bytes).toString('base64'),
};

/** Decodes any bytes, so that one binary value does not end a watch or hide a result. */
const textOrBase64: Codec<unknown> = {
  encode(value) {
    if (typeof value === 'string') return textCodec.encode(value);
    const isWrapped = typeof value === 'object' && value !== null && 'base64' in value;
    if (isWrapped && Object.keys(value).length === 1) return base64.encode(value.base64);
    throw new TypeError('give a string, or { "base64": "…" }');
  },
  decode: (bytes) => (isUtf8(bytes) ? textCodec.decode(bytes) : { base64: base64.decode(bytes) }),
};

/** Throws a NotApplied. */
export function codecIn(query: Query): Codec<unknown> {
  const encoding = textIn(query, 'encoding');
  if (encoding === undefined) return textOrBase64;
  if (encoding === 'base64') return base64;
  throw new NotApplied('give encoding=base64, or no encoding for text');
}

export function typedWith<T>(codec: Codec<T>): TypedTransactions<T, T> {
  return new TypedTransactions({ keys: codec, values: codec });
}
