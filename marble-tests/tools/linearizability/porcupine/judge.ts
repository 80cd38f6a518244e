/** Runs the Go program of this folder, which judges files of histories with porcupine. */
import { execFile, spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

/** The history is linearizable if both lists are empty. */
export interface PorcupineVerdict {
  readonly operations: number;
  /** The keys whose operations have no possible order. */
  readonly illegal: readonly string[];
  /** The keys for which the time ran out. */
  readonly undecided: readonly string[];
}

const sources = fileURLToPath(new URL('.', import.meta.url));

export const hasGo = (): boolean => spawnSync('go', ['version']).status === 0;

/** Returns a verdict for each file. Go builds the program in its own cache. */
export async function judge(
  paths: readonly string[],
  timeoutPerKeyMs = 120_000,
): Promise<PorcupineVerdict[]> {
  const files = paths.map((path) => resolve(path));
  const args = ['run', '.', `-timeout=${timeoutPerKeyMs}ms`, ...files];
  try {
    const { stdout } = await promisify(execFile)('go', args, { cwd: sources });
    const lines = stdout.trim().split('\n');
    return lines.map((line) => JSON.parse(line) as PorcupineVerdict);
  } catch (error) {
    // The message of a failed process lists all files.
    const { stderr = '', message } = error as Error & { stderr?: string };
    throw new Error(`the judge failed: ${stderr.trim() || message}`, { cause: error });
  }
}
