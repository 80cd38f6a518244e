/** Decodes files and request bodies as editors, spreadsheets and Windows PowerShell save them. */

/**
 * The first two bytes tell the encoding: a byte order mark, or an ASCII character in UTF-16.
 * `TextDecoder` does not look at them, and the libraries that do replace invalid bytes.
 */
function encodingOf([first, second]: Uint8Array, otherwise = 'utf-8'): string {
  if (first === 0 ? second !== 0 : first === 0xfe && second === 0xff) return 'utf-16be';
  if (second === 0 ? first !== 0 : first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xef && second === 0xbb ? 'utf-8' : otherwise;
}

/** Throws a TypeError for invalid bytes. */
export function textOf(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new TypeError(`it is not ${encoding.toUpperCase()}: convert the file`, { cause });
  }
}

/** Invalid bytes become U+FFFD. For a reader that skips or refuses each line on its own. */
export function lossyTextOf(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/**
 * Drops the byte order mark, which overrides `encoding`. UTF-8 passes unchecked, so that the reader
 * can name the line of an invalid byte. In other encodings, such a byte throws a TypeError.
 */
export async function* asUtf8(
  input: AsyncIterable<Buffer>,
  encoding?: string,
): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | undefined;
  // `iconv` may write a second mark in UTF-16. The decoder drops only the first.
  for await (const chunk of withHead(input, 4)) {
    const isFirst = decoder === undefined;
    decoder ??= new TextDecoder(encodingOf(chunk, encoding), { fatal: true });
    const bytes =
      decoder.encoding === 'utf-8' ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }));
    yield isFirst && bytes.toString('utf8', 0, 3) === '\ufeff' ? bytes.subarray(3) : bytes;
  }
  if (decoder !== undefined) yield Buffer.from(decoder.decode());
}

/** Joins the first chunks until they have `length` bytes, or the input ends. */
export async function* withHead(
  input: AsyncIterable<Buffer>,
  length: number,
): AsyncGenerator<Buffer, void> {
  const head: Buffer[] = [];
  let missing = length;
  for await (const chunk of input) {
    if (missing <= 0) yield chunk;
    else {
      head.push(chunk);
      missing -= chunk.length;
      if (missing <= 0) yield Buffer.concat(head.splice(0));
    }
  }
  if (head.length > 0) yield Buffer.concat(head);
}
