/** Reads the lines of a file or a pipe, in bounded memory. */
import { createReadStream } from 'node:fs';
import { maxJsonBytes, textOf, utf16Decoder } from '../key-value/json-text.js';
import { InputError } from './input.js';
import { announceWait } from './output.js';

/** `-` is the standard input. */
export function openInput(file: string): AsyncIterable<Buffer> {
  if (file !== '-') return createReadStream(file);
  if (process.stdin.isTTY) announceWait('Reading JSON from the terminal. Ctrl-D ends it.');
  return process.stdin;
}

/** Yields each line, trimmed. Throws an InputError instead of an invalid one. */
export async function* readLines(
  input: AsyncIterable<Buffer>,
  maxBytes: number = maxJsonBytes,
): AsyncGenerator<string> {
  let rest = '';
  let isAfterReturn = false;
  for await (const chunk of asUtf8(input)) {
    if (chunk.length === 0) continue;
    const text = chunk.toString('latin1', isAfterReturn && chunk[0] === 0x0a ? 1 : 0);
    isAfterReturn = chunk.at(-1) === 0x0d;
    const [first = '', ...others] = text.split(/\r\n?|\n/);
    rest += first;
    if (rest.length > maxBytes) throw new InputError(`it has over ${maxBytes} bytes`);
    for (const next of others) {
      yield decoded(rest);
      rest = next;
    }
  }
  if (rest !== '') yield decoded(rest);
}

/** Trimming also removes a byte order mark. */
function decoded(line: string): string {
  return textOf(Buffer.from(line, 'latin1')).trim();
}

/** Windows PowerShell writes UTF-16. */
async function* asUtf8(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let utf16: TextDecoder | null | undefined;
  let head = Buffer.alloc(0);
  for await (let chunk of input) {
    if (utf16 === undefined) {
      chunk = head = Buffer.concat([head, chunk]);
      if (head.length < 2) continue;
      utf16 = utf16Decoder(head);
    }
    yield utf16 ? Buffer.from(utf16.decode(chunk, { stream: true })) : chunk;
  }
  if (utf16 !== null) yield utf16 ? Buffer.from(utf16.decode()) : head;
}
