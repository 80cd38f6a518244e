/** The command `verify`: checks an archive, a backup or the folder of a stopped node. */
import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import { stripControlChars } from '../../../codec/internal.js';
import { verifyBackup } from '../../../node/server/internal.js';
import { describe } from '../restore/new-cluster.js';
import { InputError, UsageError } from '../shell/input.js';
import { writeOutput } from '../shell/output.js';
import type { PastFlags } from './flags.js';
import { fromHelp, parseSource, whileReading } from './flags.js';

const help = `
For a backup, verify checks the checksum. For an archive, it replays the files
of each node, and prints the covered range. Expired files are a note, and a gap
that its node has named is a gap. Any other missing or damaged file is a fault,
and makes the exit code 1.

verify can't tell whether the oldest files have expired or were lost, or whether
a copy lacks the newest ones. So check the covered range.
`;

export function addVerifyCommand(program: Command): void {
  program
    .command('verify')
    .description('Check a backup or an archive, and print what it contains.')
    .argument('[path]', fromHelp)
    .option('--from <path>', 'the same as the argument', parseSource)
    .addHelpText('after', help)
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
  const { describePoint, verifySource } = await import('../../../data/archive/internal.js');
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
