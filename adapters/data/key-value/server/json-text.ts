/** Reads JSON as editors and shells save it, for HTTP and the command line. */
import { limits } from '../../store/internal.js';
import { TooLarge } from '../input.js';

/** Has room for the largest transaction, even if JSON escapes each byte. */
export const maxJsonBytes = 16 << 20;

/** More than any transaction has. Parsing a million objects would take long, and fill the heap. */
const maxItems = 16 * limits.steps;

const [quote, backslash, comma, brace, bracket] = Buffer.from('"\\,{[');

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
