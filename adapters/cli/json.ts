/** Keys and values in JSON, as the command line reads and prints them. */
import type { JsonBytes } from '../key-value/json-bytes.js';
import { stripControlChars, toJson } from '../server/text.js';

export { type JsonBytes, jsonBytes } from '../key-value/json-bytes.js';
export { toJson };

/** Plain text, or JSON where that would be invisible or ambiguous. */
export function toText(bytes: JsonBytes): string {
  const isPlain =
    typeof bytes === 'string' &&
    stripControlChars(bytes) === bytes &&
    !/^($|"|\{"base64")/.test(bytes);
  return isPlain ? bytes : toJson(bytes);
}
