/** Runs the import of a file, and prints its progress and its result. */
import { realpath, stat } from 'node:fs/promises';
import { isStandardOutput } from '../../../node/server/internal.js';
import { UsageError } from '../shell/input.js';
import { openInput } from '../shell/lines.js';
import { printNote } from '../past/flags.js';
import { withProgress } from '../shell/progress.js';

export interface ImportJob {
  readonly summary: string;
  /** What the operator should know after the import, also after one that has stopped. */
  readonly notes: readonly string[];
  /** After a run that has succeeded: the input had no record or key. */
  readonly isEmpty: boolean;
  /** Rejects with an error that says which lines are imported. */
  run(input: AsyncIterable<Buffer>): Promise<void>;
}

export async function runImport(job: ImportJob, file: string, restFile?: string): Promise<void> {
  if (restFile !== undefined) await requireReplaceable(restFile, file);
  const isInPlace = process.stderr.isTTY && !(file === '-' && process.stdin.isTTY);
  try {
    await withProgress(job.run(openInput(file)), () => `${job.summary} so far`, isInPlace);
  } finally {
    // The job may read ahead, and still wait for its pipe.
    if (file === '-') process.stdin.destroy();
    for (const line of job.notes) printNote(line);
  }
  if (job.isEmpty) printNote('Warning: the input has no rows.');
  printNote(`${job.summary}.`);
}

/** An earlier file may have lines that are still open, and corrections. */
async function requireReplaceable(restFile: string, input: string): Promise<void> {
  const found = isStandardOutput(restFile) ? null : await stat(restFile).catch(() => null);
  if (!found?.isFile() || found.size === 0) return;
  if ((await realpath(restFile)) === (await realpath(input).catch(() => null))) return;
  throw new UsageError(`${restFile} exists, and is not the input: give --rest a new file`);
}
