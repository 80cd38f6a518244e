/**
 * `rxraft migrate`: converts LevelDB folders. The general help does not list it, because a node
 * that finds such a folder names the command.
 */
import type { Command } from 'commander';
import { Option } from 'commander';
import { errorMessage } from '../../../errors.js';
import type { Kind, Migrated } from './migrate.js';

interface Flags {
  readonly data: string;
  readonly kind?: Kind;
}

export function addMigrateCommand(program: Command): void {
  const kinds: readonly Kind[] = ['key-value', 'program'];
  program
    .command('migrate', { hidden: true })
    .description('Convert a LevelDB folder, and keep the original.')
    .requiredOption('--data <folder>', 'folder of a stopped node, or of rxraft start')
    .addOption(
      new Option('--kind <kind>', 'what wrote it, if an error asks for that').choices(kinds),
    )
    .action(async ({ data, kind }: Flags) => {
      const { migrate, requireFolders } = await import('./migrate.js');
      const folders = await requireFolders(data);
      const faults: string[] = [];
      for (const folder of folders) {
        try {
          process.stdout.write(describeMigration(folder, await migrate(folder, kind)));
        } catch (error) {
          faults.push(errorMessage(error));
        }
      }
      if (faults.length === 0) return;
      const count = `${faults.length} of ${folders.length} folders failed:`;
      throw new Error((folders.length > 1 ? [count, ...faults] : faults).join('\n'));
    });
}

function describeMigration(folder: string, migrated: Migrated | null): string {
  if (migrated === null) return `${folder} needs no migration\n`;
  const { kind, original, cluster, node } = migrated;
  const done = `${folder} is migrated. The original is in ${original}\n`;
  if (kind === 'key-value') return `${done}  It is a key-value store: start its node as before.\n`;
  const place = Object.entries({ folder, cluster, node })
    .map(([name, value]) => `${name}: ${JSON.stringify(value)}`)
    .join(', ');
  return `${done}  With replica() or rxraft node, start the node as before.
  If your program opens the store itself, use diskStore of rxraft/storage/disk:
    diskStore({ ${place}, commands, snapshots })
  With loop, commands and snapshots are the two codecs that wrote the folder.
  With customReplica, both are byteCodec.
`;
}
