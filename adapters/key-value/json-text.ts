/** Reads JSON as editors and shells save it, for HTTP and the command line. */
import { isUtf8 } from 'node:buffer';
import { limits } from '../store/index.js';
import { TooLarge } from './input.js';

/** Has room for the largest transaction, even if JSON escapes each byte. */
export const maxJsonBytes = 16 << 20;

/** More than any transaction has. Parsing a million objects would take long, and fill the heap. */
const maxItems = 16 * limits.steps;

const utf8 = new TextDecoder();
const [quote, backslash, comma, brace, bracket] = Buffer.from('"\\,{[');

/** JSON begins with a byte order mark or with ASCII, so two bytes tell. Null: it is UTF-8. */
export function utf16Decoder([first, second]: Uint8Array): TextDecoder | null {
  const isBig = first === 0 ? second !== 0 : first === 0xfe && second === 0xff;
  const isLittle = second === 0 ? first !== 0 : first === 0xff && second === 0xfe;
  return isBig || isLittle
    ? new TextDecoder(isBig ? 'utf-16be' : 'utf-16le', { fatal: true })
    : null;
}

/** Throws a TypeError. */
export function textOf(bytes: Uint8Array): string {
  const decoder = utf16Decoder(bytes);
  if (decoder === null && !isUtf8(bytes)) throw new TypeError('it is not UTF-8: convert the file');
  return (decoder ?? utf8).decode(bytes);
}

/** Accepts the no-break spaces of text from a web page. Throws a SyntaxError or a TooLarge. */
export function parseJson(text: string): unknown {
  const spaces = /\s+/y;
  const pieces: string[] = [];
  let taken = 0;
  let items = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code === backslash) at += 1;
    else if (code === quote) isInString = !isInString;
    else if (isInString) continue;
    else if (code === comma || code === brace || code === bracket) items += 1;
    else if (code > 0x7f) {
      spaces.lastIndex = at;
      if (!spaces.test(text) || pieces.length > 2 * maxItems) break;
      pieces.push(text.slice(taken, at).padEnd(spaces.lastIndex - taken));
      taken = spaces.lastIndex;
      at = taken - 1;
    }
  }
  if (items <= maxItems) return JSON.parse(pieces.join('') + text.slice(taken));
  throw new TooLarge(
    `a transaction has at most ${limits.steps} checks and operations: split it, or use rxraft import`,
  );
}
