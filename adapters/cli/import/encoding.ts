/** Turns a file of rows into UTF-8. */
import { isUtf8 } from 'node:buffer';
import { InputError } from '../input.js';
import { asUtf8 } from '../lines.js';

/** The header of a CSV file must fit. */
const headBytes = 64 << 10;

export interface Utf8File {
  readonly head: string;
  /** The head is not the whole file, and may end within a line. */
  readonly isCut: boolean;
  /** The whole file, without a byte order mark. */
  readonly chunks: AsyncIterable<Buffer>;
}

export async function openUtf8(input: AsyncIterable<Buffer>, encoding?: string): Promise<Utf8File> {
  const rest = asUtf8(input, encoding);
  const pieces: Buffer[] = [];
  for (let length = 0; length < headBytes;) {
    const next = await rest.next();
    if (next.done) break;
    pieces.push(next.value);
    length += next.value.length;
  }
  const first = Buffer.concat(pieces);
  const start = first.toString('utf8', 0, 3) === '\ufeff' ? 3 : 0;
  const head = first.toString('utf8', start, headBytes);
  if (head.slice(0, 16).includes('\0')) {
    throw new InputError('the file is not text: unpack it, or save it as CSV or JSON in UTF-8');
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield first.subarray(start);
    yield* rest;
  }
  return { head, isCut: first.length >= headBytes, chunks: all() };
}

export function utf8Text(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  throw new InputError('it is not UTF-8: name its encoding, as in --encoding windows-1252');
}
