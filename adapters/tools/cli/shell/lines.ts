/** Reads the lines of a file or a pipe, in bounded memory. */
import { createReadStream } from 'node:fs';
import { asUtf8, textOf } from '../../../node/server/internal.js';
import { maxJsonBytes } from '../../../data/key-value/server/internal.js';
import { InputError } from './input.js';
import { announceWait } from './output.js';

/** `-` is the standard input. The first read opens it, and gets its error. */
export async function* openInput(file: string): AsyncGenerator<Buffer> {
  if (file === '-' && process.stdin.isTTY)
    announceWait('Reading JSON from the terminal. Ctrl-D ends it.');
  yield* file === '-' ? process.stdin : createReadStream(file);
}

/** A line that is not decoded yet. */
export class RawLine {
  /** Each character is one byte. */
  constructor(private readonly latin1: string) {}

  /** Trimming also removes a byte order mark. Throws if the line is not UTF-8. */
  text(): string {
    return textOf(Buffer.from(this.latin1, 'latin1')).trim();
  }

  /** With a line break. */
  bytes(): Uint8Array {
    return Buffer.from(`${this.latin1}\n`, 'latin1');
  }

  /** In bytes. */
  get length(): number {
    return this.latin1.length;
  }

  get isBlank(): boolean {
    return (
      !this.latin1.includes('{') && Buffer.from(this.latin1, 'latin1').toString().trim() === ''
    );
  }
}

/** Throws an InputError instead of a line that is too long. */
export async function* readLines(
  input: AsyncIterable<Buffer>,
  maxBytes: number = maxJsonBytes,
): AsyncGenerator<RawLine> {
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
      yield new RawLine(rest);
      rest = next;
    }
  }
  if (rest !== '') yield new RawLine(rest);
}
