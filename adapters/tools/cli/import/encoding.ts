/** Turns a file of rows into UTF-8. */
import { isUtf8 } from 'node:buffer';
import { asUtf8, withHead } from '../../../node/server/internal.js';
import { InputError } from '../shell/input.js';

/** The header of a CSV file must fit. */
const headBytes = 64 << 10;

interface Utf8File {
  readonly head: string;
  /** The whole file, without a byte order mark. */
  readonly chunks: AsyncIterable<Buffer>;
}

export async function openUtf8(input: AsyncIterable<Buffer>, encoding?: string): Promise<Utf8File> {
  const rest = withHead(asUtf8(input, encoding), headBytes);
  const first = (await rest.next()).value ?? Buffer.alloc(0);
  const head = first.toString('utf8', 0, headBytes);
  if (head.slice(0, 16).includes('\0')) {
    throw new InputError('the file is not text: unpack it, or save it as CSV or JSON in UTF-8');
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield first;
    yield* rest;
  }
  return { head, chunks: all() };
}

export function utf8Text(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  throw new InputError('it is not UTF-8: name its encoding, as in --encoding windows-1252');
}
