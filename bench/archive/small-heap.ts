/** Runs a command of `rxraft` in a small heap, and measures its time and memory. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const program = fileURLToPath(new URL('../../adapters/cli/main.js', import.meta.url));
export const heapMB = 128;
/**
 * By default, Node lets its young generation grow to the size of this whole heap,
 * and then collects garbage without a pause, although only 15 MB are in use.
 */
const semiSpaceMB = 16;

/** Makes the command print the peak of its resident memory, among other lines. */
const peakHook =
  `import { readFileSync } from 'node:fs';` +
  `process.on('exit', () => console.error(readFileSync('/proc/self/status', 'utf8')));`;

export interface Run {
  readonly ms: number;
  readonly peakMB: number;
}

/** With the start of its process. Rejects if the command fails, or lacks the expected text. */
export async function runCommand(expected: string, ...args: string[]): Promise<Run> {
  const flags = [
    `--max-old-space-size=${heapMB}`,
    `--max-semi-space-size=${semiSpaceMB}`,
    `--import=data:text/javascript,${peakHook}`,
  ];
  const begin = performance.now();
  const output = await promisify(execFile)(process.execPath, [...flags, program, ...args]);
  const ms = performance.now() - begin;
  const text = output.stdout + output.stderr;
  if (!text.includes(expected)) throw new Error(`${args[0]} printed ${text}`);
  return { ms, peakMB: Number(/VmHWM:\s*(\d+)/.exec(output.stderr)?.[1]) / 1024 };
}
