/** Keys and values in JSON, for HTTP and the command line. */
import { isUtf8 } from 'node:buffer';
import type { Codec } from '../../../codec/index.js';
import { textCodec } from '../../../codec/index.js';

/** The text, or base64 if the bytes are not UTF-8. */
export type JsonBytes = string | { readonly base64: string };

export const base64: Codec<string> = {
  encode(text: unknown): Uint8Array {
    if (typeof text !== 'string') throw new TypeError('give a string');
    // Unlike Buffer, `atob` refuses invalid characters.
    return new Uint8Array(Buffer.from(atob(text), 'latin1'));
  },
  decode: (bytes) => Buffer.from(bytes).toString('base64'),
};

/** Decodes any bytes, so that one binary value does not end a watch or hide a result. */
export const jsonBytes: Codec<JsonBytes> = {
  encode(given: unknown): Uint8Array {
    if (typeof given === 'string') return textCodec.encode(given);
    const { base64: text, ...others } = Object(given) as { readonly base64?: unknown };
    if (typeof text === 'string' && Object.keys(others).length === 0) return base64.encode(text);
    throw new TypeError('give a text in quotes, or {"base64":"…"}');
  },
  decode: (bytes) => (isUtf8(bytes) ? textCodec.decode(bytes) : { base64: base64.decode(bytes) }),
};
