/** Reads keys and values from the command line, byte for byte. */
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { InvalidArgumentError } from 'commander';
import { errorMessage } from '../../../errors.js';
import { maxValueBytes } from '../../../data/store/internal.js';

/** The command line is wrong: exit code 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** The input can't be read or is too long: exit code 1. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

/** An unset variable of the shell must not select all keys. */
export function parsePrefix(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError(
    'It is empty. To read all keys, leave the prefix out. To delete them, use --all.',
  );
}

/** The UTF-8 of a text, or the bytes of hexadecimal digits. Throws a UsageError. */
export function keyOf(text: string, isHex: boolean): Uint8Array {
  if (!isHex) return utf8Of(text, 'the key', 'give its bytes with --hex');
  if (text.length % 2 === 0 && /^[0-9a-f]*$/i.test(text)) return Buffer.from(text, 'hex');
  throw new UsageError(`${JSON.stringify(text)} is not hexadecimal: give two digits per byte`);
}

export interface ValueSource {
  /** `-` for the standard input. */
  readonly text?: string | undefined;
  readonly file?: string | undefined;
  readonly stdin: Readable;
}

/** Reads at most the limit of a value. Rejects with a UsageError or an InputError. */
export async function valueOf({ text, file, stdin }: ValueSource): Promise<Uint8Array> {
  if (file !== undefined && text !== undefined) {
    throw new UsageError('a value and --file exclude each other: use one of them');
  }
  if (file === '-') return readAll(stdin, 'standard input');
  if (file !== undefined) return readFile(file);
  if (text === undefined)
    throw new UsageError('the value is missing: give a text, - for standard input, or --file');
  return text === '-'
    ? readAll(stdin, 'standard input')
    : utf8Of(text, 'the value', 'use --file, or - for standard input');
}

/** Node replaces the bytes of an argument that are not UTF-8 with U+FFFD. */
export function utf8Of(text: string, name: string, hint: string): Uint8Array {
  if (!text.includes('\ufffd')) return Buffer.from(text);
  throw new UsageError(`${name} is not UTF-8, or has the character U+FFFD: ${hint}`);
}

async function readFile(path: string): Promise<Uint8Array> {
  try {
    const file = await open(path);
    return await readAll(file.createReadStream(), path);
  } catch (error) {
    if (error instanceof InputError) throw error;
    throw new InputError(`${path} can't be read: ${errorMessage(error)}`, { cause: error });
  }
}

/** Stops at the limit, with an InputError. */
export async function readAll(
  input: AsyncIterable<Buffer>,
  name: string,
  kind = 'a value',
  maxBytes = maxValueBytes,
): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of input) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > maxBytes)
      throw new InputError(`${name} is too long: ${kind} has at most ${maxBytes} bytes`);
  }
  return Buffer.concat(chunks);
}
