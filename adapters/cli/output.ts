/** Exit codes and messages of the client commands. */
import { fstatSync, writeFileSync } from 'node:fs';
import type { Answer, Request } from '../key-value/protocol.js';
import { stripControlChars, printable, textOrBase64, toJson, wrapped } from '../codec/text.js';
import { maxKeyBytes } from '../store/index.js';

export const exitCodes = { done: 0, refused: 1, usage: 2, unknown: 3 } as const;

export interface Outcome {
  readonly exitCode: (typeof exitCodes)[keyof typeof exitCodes];
  /** For standard output, byte for byte. */
  readonly value: Uint8Array | null;
  /** For standard error. */
  readonly text: string | null;
}

export function outcomeOf(request: Request, answer: Answer): Outcome {
  const key = keyOf(request);
  const refused = (text: string): Outcome => ({ exitCode: 1, value: null, text });
  switch (answer.type) {
    case 'done':
    case 'committed': {
      const text = doneText(request);
      return { exitCode: exitCodes.done, value: null, text: text && stripControlChars(text) };
    }
    case 'value':
      return { exitCode: exitCodes.done, value: answer.value, text: null };
    case 'missing':
      return refused(`${key}: not found`);
    case 'conflict':
    case 'checkFailed':
      return refused(`${key}: ${conflictOf(request)}; nothing was changed`);
    case 'refused':
      return refused(`${key}: refused: ${stripControlChars(answer.text)}`);
    case 'unknown': {
      const hint = isKeyRequest(request) ? 'Read the key to find out' : 'It is safe to try again';
      const text = `it may or may not have been done: ${stripControlChars(answer.text)}. ${hint}`;
      return { exitCode: exitCodes.unknown, value: null, text: `${key}: ${text}` };
    }
    case 'changeRefused':
      return refused(`${key}: ${stripControlChars(answer.text)}`);
    case 'snapshot':
      return {
        exitCode: exitCodes.done,
        value: null,
        text: `snapshot up to entry ${answer.index}`,
      };
    default:
      return refused(`${key}: the node sent an unexpected answer (${answer.type})`);
  }
}

function isKeyRequest({ type }: Request): boolean {
  return type === 'command' || type === 'get';
}

function doneText(request: Request): string | null {
  if (request.type === 'add') return `${request.id} is a voter at ${request.address}`;
  if (request.type === 'transfer') return request.to === null ? null : `${request.to} leads`;
  return request.type === 'remove' ? `${request.id} is not a member any more` : null;
}

function keyOf(request: Request): string {
  switch (request.type) {
    case 'status':
    case 'snapshot':
    case 'transfer':
    case 'transaction':
      return request.type;
    case 'get':
    case 'watch':
      return nameOf(request.key);
    case 'command':
      return nameOf(request.command.key);
    case 'add':
    case 'remove':
      return `${request.type} ${printable(Buffer.from(request.id))}`;
  }
}

/** A key above the limit names nothing in the store, and would bury the message. */
function nameOf(key: Uint8Array): string {
  return key.length > maxKeyBytes ? `${printable(key.subarray(0, 80))}…` : printable(key);
}

function conflictOf(request: Request): string {
  const condition = request.type === 'command' ? request.command.condition : null;
  return condition === 'absent' ? 'the key exists already' : 'the value is different or missing';
}

/**
 * A value as lines of text. It becomes JSON if it is binary, has other control characters than tabs
 * and line ends, or could be taken for such JSON.
 */
export function forTerminal(value: Uint8Array): string {
  const text = textOrBase64(value);
  const isPlain =
    typeof text === 'string' &&
    text.split(/\t|\r?\n/).every((part) => stripControlChars(part) === part) &&
    !/^(".*\\|\{"base64")/.test(text);
  return `${isPlain ? text : toJson(text)}\n`;
}

/** Node's stream reports no error if a file takes only a part of the bytes. */
export function reportPartialWrites(): void {
  const { stdout } = process;
  if (!fstatSync(1).isFile()) return;
  stdout._write = (bytes: Uint8Array, _, done): void => {
    try {
      writeFileSync(1, bytes);
    } catch (error) {
      return done(error as Error);
    }
    done();
  };
}

/** Waits for a slow reader. False: the output is closed, or has failed. */
export async function writeOutput(data: Uint8Array | string): Promise<boolean> {
  const { stdout } = process;
  if (!fstatSync(stdout.fd).isFile()) {
    return new Promise((resolve) => stdout.write(data, (error) => resolve(!error)));
  }
  // Unlike the stream, this throws, and so ends the command.
  writeFileSync(stdout.fd, data);
  return true;
}

type Terminal = Pick<NodeJS.WriteStream, 'isTTY' | 'columns' | 'write'>;

/** Prints the text on a terminal, unless the returned function is called within 300 ms. */
export function announceWait(text: string, stream: Terminal = process.stderr): () => void {
  const print = () => stream.isTTY && stream.write(`${wrapped(text, stream.columns)}\n`);
  const timer = setTimeout(print, 300).unref();
  return () => clearTimeout(timer);
}

const flushTimeoutMs = 10_000;

/** Ends the process when standard output is flushed, at the latest after `flushTimeoutMs`. */
export function flushAndExit(): void {
  const { stdout } = process;
  const exit = (): void => process.exit();
  if (stdout.writableLength === 0 || stdout.destroyed) return exit();
  setTimeout(exit, flushTimeoutMs);
  stdout.on('error', exit);
  stdout.write('', exit);
}
