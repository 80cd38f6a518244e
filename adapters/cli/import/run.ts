/** Runs the import of a file, and prints its progress and its result. */
import { openInput } from '../lines.js';
import { printNote } from '../past/flags.js';
import { withProgress } from '../progress.js';

export interface ImportJob {
  readonly summary: string;
  /** What the operator should know after the import, also after one that has stopped. */
  readonly notes: readonly string[];
  /** Rejects with an error that says which lines are imported. */
  run(input: AsyncIterable<Buffer>): Promise<void>;
}

export async function runImport(job: ImportJob, file: string): Promise<void> {
  const isInPlace = process.stderr.isTTY && !(file === '-' && process.stdin.isTTY);
  try {
    await withProgress(job.run(openInput(file)), () => `${job.summary} so far`, isInPlace);
  } finally {
    // The job may read ahead, and still wait for its pipe.
    if (file === '-') process.stdin.destroy();
    for (const line of job.notes) printNote(line);
  }
  printNote(`${job.summary}.`);
}
