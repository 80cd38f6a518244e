/** The command `verify`: checks an archive, a backup or the folder of a stopped node. */
import type { Command } from 'commander';
import { verifyBackup } from '../../server/backup.js';
import { describe } from '../backup-commands.js';

export function addVerifyCommand(program: Command): void {
  program
    .command('verify')
    .description('Check that a backup is complete, and print what it contains.')
    .argument('<file>')
    .action(async (path: string) => {
      const { head, bytes } = await verifyBackup(path);
      const size = `${(bytes / 1e6).toFixed(1)} MB`;
      process.stdout.write(`${path}: complete, ${size}, ${describe(head)}\n`);
    });
}
