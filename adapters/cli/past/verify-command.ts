/** The command `verify`: checks an archive, a backup or the folder of a stopped node. */
import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import { stripControlChars } from '../../codec/text.js';
import { verifyBackup } from '../../server/backup.js';
import { describe } from '../restore/new-cluster.js';
import { InputError, UsageError } from '../input.js';
import { writeOutput } from '../output.js';
import type { PastFlags } from './flags.js';
import { fromHelp, parseSource, whileReading } from './flags.js';

export function addVerifyCommand(program: Command): void {
  program
    .command('verify')
    .description('Check a backup or an archive, and print what it contains.')
    .argument('[path]', fromHelp)
    .option('--from <path>', 'the same as the argument', parseSource)
    .action(async (argument: string | undefined, { from }: PastFlags) => {
      const [path, other] = [argument, from].filter((each) => each !== undefined);
      if (path === undefined || other !== undefined) {
        throw new UsageError(`give one path: ${fromHelp}`);
      }
      const found = await stat(path).catch(() => null);
      await (found?.isDirectory() ? verifyFolder(path) : verifyFile(path));
    });
}

/** A backup has one checksum and no entries to replay, so this also works for that of a reducer. */
async function verifyFile(path: string): Promise<void> {
  const { head, bytes } = await verifyBackup(path);
  await writeOutput(`${path}: complete, ${(bytes / 1e6).toFixed(1)} MB, ${describe(head)}\n`);
}

async function verifyFolder(folder: string): Promise<void> {
  const { describePoint, verifySource } = await import('../../archive/index.js');
  const reports = await whileReading((options) => verifySource(folder, options));
  for (const { path, covered, notes, gaps, faults } of reports) {
    const sound = gaps.length > 0 ? 'intact, with gaps' : 'complete';
    const unused = notes.length > 0 ? 'expired' : 'empty';
    const lines = [
      `${path}: ${faults.length > 0 ? 'damaged' : covered.length > 0 ? sound : unused}`,
      ...covered.map(({ from, to }) => `  covers ${describePoint(from)} to ${describePoint(to)}`),
      ...notes.map((text) => `  note: ${text}`),
      ...gaps.map((text) => `  gap: ${text}`),
      ...faults.map((text) => `  fault: ${text}`),
    ];
    await writeOutput(lines.map((line) => `${stripControlChars(line)}\n`).join(''));
  }
  if (reports.some(({ faults }) => faults.length > 0)) {
    throw new InputError(`${folder} has missing or damaged files: get them from another copy`);
  }
  if (reports.every(({ covered }) => covered.length === 0)) {
    throw new InputError(`${folder} covers no moment: see rxraft status for its node's archive`);
  }
}
