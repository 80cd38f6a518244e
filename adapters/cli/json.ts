/** Keys and values in JSON, as the command line reads and prints them. */
import type { Codec } from '../codec/values.js';
import { textCodec } from '../codec/values.js';

/** The text, or base64 if the bytes are not UTF-8. */
export type JsonBytes = string | { readonly base64: string };

export const jsonBytes: Codec<JsonBytes> = {
  encode(given: unknown): Uint8Array {
    if (typeof given === 'string') return textCodec.encode(given);
    const { base64, ...others } = Object(given) as { readonly base64?: unknown };
    if (typeof base64 !== 'string' || Object.keys(others).length > 0) {
      throw new TypeError('give a text in quotes, or {"base64":"…"}');
    }
    // Unlike Buffer.from, atob throws for an invalid character.
    return Buffer.from(atob(base64), 'latin1');
  },
  decode(bytes: Uint8Array): JsonBytes {
    try {
      return textCodec.decode(bytes);
    } catch {
      return { base64: Buffer.from(bytes).toString('base64') };
    }
  },
};

const controls = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** One line. JSON.stringify alone leaves some characters that control a terminal. */
export function toJson(value: unknown): string {
  return JSON.stringify(value).replace(controls, (character) =>
    character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

/** Plain text, or JSON where that would be invisible or ambiguous. */
export function toText(bytes: JsonBytes): string {
  const isPlain =
    typeof bytes === 'string' && bytes.search(controls) < 0 && !/^($|"|\{"base64")/.test(bytes);
  return isPlain ? bytes : toJson(bytes);
}
