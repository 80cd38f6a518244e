/** Reads the lines of a file or a pipe, in bounded memory. */
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { InputError } from './input.js';
import { announceWait } from './output.js';

/** Has room for the largest transaction, even if JSON escapes each byte. */
export const maxJsonBytes = 16 << 20;

/** `-` is the standard input. */
export function openInput(file: string): AsyncIterable<Buffer> {
  if (file !== '-') return createReadStream(file);
  if (process.stdin.isTTY) announceWait('Reading JSON from the terminal. Ctrl-D ends it.');
  return process.stdin;
}

/** Yields each line, trimmed. Throws an InputError instead of an invalid one. */
export async function* readLines(input: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let rest = '';
  for await (const chunk of asUtf8(input)) {
    const [first = '', ...others] = chunk.toString('latin1').split('\n');
    rest += first;
    if (rest.length > maxJsonBytes) throw new InputError(`it has over ${maxJsonBytes} bytes`);
    for (const next of others) {
      yield decoded(rest);
      rest = next;
    }
  }
  if (rest !== '') yield decoded(rest);
}

/** Trimming also removes a byte order mark. */
function decoded(line: string): string {
  const bytes = Buffer.from(line, 'latin1');
  if (!isUtf8(bytes)) throw new InputError('it is not UTF-8: convert the file');
  return bytes.toString().trim();
}

/** Windows PowerShell writes UTF-16. No UTF-8 begins like its byte order mark. */
async function* asUtf8(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let utf16: TextDecoder | false | undefined;
  for await (const chunk of input) {
    utf16 ??= chunk[0] === 0xff && new TextDecoder('utf-16le', { fatal: true });
    yield utf16 ? Buffer.from(utf16.decode(chunk, { stream: true })) : chunk;
  }
  if (utf16) yield Buffer.from(utf16.decode());
}
