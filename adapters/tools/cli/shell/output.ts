/** Exit codes and messages of the client commands. */
import { fstatSync, writeFileSync } from 'node:fs';
import { stripControlChars, textOrBase64, toJson, wrapped } from '../../../codec/internal.js';
import type { Failure } from '../../../node/rpc/internal.js';

export const exitCodes = { done: 0, refused: 1, usage: 2, unknown: 3 } as const;

export interface Outcome {
  readonly exitCode: (typeof exitCodes)[keyof typeof exitCodes];
  /** For standard output, byte for byte. */
  readonly value: Uint8Array | null;
  /** For standard error. */
  readonly text: string | null;
}

export function outcome(kind: keyof typeof exitCodes, text: string | null = null): Outcome {
  return { exitCode: exitCodes[kind], value: null, text: text && stripControlChars(text) };
}

/** `hint` says what to do if the outcome is unknown. */
export function failureOutcome(subject: string, { type, text }: Failure, hint: string): Outcome {
  return type === 'refused'
    ? outcome(type, `${subject}: refused: ${text}`)
    : outcome(type, `${subject}: it may or may not have been done: ${text}. ${hint}`);
}

export function unexpectedAnswer(type: string): string {
  return `the node sent an unexpected answer (${type})`;
}

/** Prints the outcome, and sets the exit code. */
export async function report({ exitCode, value, text }: Outcome): Promise<void> {
  if (value !== null) await writeOutput(process.stdout.isTTY ? forTerminal(value) : value);
  if (text !== null) process.stderr.write(`${wrapped(text, process.stderr.columns)}\n`);
  process.exitCode = exitCode;
}

/**
 * A value as lines of text. It becomes JSON if it is binary, has other control characters than tabs
 * and line ends, or could be taken for such JSON. `get` uses it only on a terminal.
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

const waitingWrites = new Set<(isWritten: boolean) => void>();

/** Ends the wait for a reader such as `less`, which ignores Ctrl-C and keeps the pipe full. */
export function abandonOutput(): void {
  for (const resolve of waitingWrites) resolve(false);
}

/** Waits for a slow reader. False: the output is closed, or has failed. */
export async function writeOutput(data: Uint8Array | string): Promise<boolean> {
  const { stdout } = process;
  if (!fstatSync(stdout.fd).isFile()) {
    return new Promise((resolve) => {
      waitingWrites.add(resolve);
      stdout.write(data, (error) => {
        waitingWrites.delete(resolve);
        resolve(!error);
      });
    });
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
