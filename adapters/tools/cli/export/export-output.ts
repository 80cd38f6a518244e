/** Writes an export to a file or to standard output, and shows its progress. */
import { errorMessage } from '../../../errors.js';
import { isStandardOutput, writeOutputFile } from '../../../node/server/internal.js';
import { writeOutput } from '../shell/output.js';
import { withProgress } from '../shell/progress.js';

export async function writeExport(
  pieces: AsyncIterable<string>,
  file: string,
  progress: () => string,
): Promise<void> {
  const isOutput = isStandardOutput(file);
  await withProgress(
    isOutput ? print(pieces) : save(pieces, file),
    () => `Exporting: ${progress()}`,
    process.stderr.isTTY && !(isOutput && process.stdout.isTTY),
  ).catch((cause: unknown) => {
    const name = isOutput ? 'standard output' : file;
    throw new Error(`the export to ${name} has failed: ${errorMessage(cause)}`, { cause });
  });
}

async function print(pieces: AsyncIterable<string>): Promise<void> {
  for await (const piece of pieces) {
    if (!(await writeOutput(piece))) throw new Error('the output ended before the last key');
  }
}

function save(pieces: AsyncIterable<string>, file: string): Promise<void> {
  return writeOutputFile(file, async (write) => {
    for await (const piece of pieces) write(Buffer.from(piece));
  });
}
