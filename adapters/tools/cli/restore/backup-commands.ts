/** The commands for the loss of data: on one node, on a majority, or on all. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import type { LogIndex } from '../../../../lib/index.js';
import {
  BackupError,
  interruptible,
  isStandardOutput,
  isStream,
  maxAfterIndex,
  receiveBackup,
} from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { client, tlsOf } from '../shell/client-commands.js';
import { UsageError } from '../shell/input.js';
import { announceWait } from '../shell/output.js';
import { atHelp, fromHelp, parseMoment, parseSource } from '../past/flags.js';
import type { NewClusterFlags } from './new-cluster.js';
import { describe } from './new-cluster.js';
import type { RestoreFlags } from './restore.js';

const backupHelp = `
The file appears only when it is complete. A pipe may get a part of a failed
backup, so let the shell report the failure:
  $ set -o pipefail; rxraft backup - | gzip > monday.gz

This crontab keeps a week of backups:
  RXRAFT_NODES=10.0.0.1:7101,10.0.0.2:7101,10.0.0.3:7101
  0 3 * * * rxraft backup --force /backup/$(date +\\%A) >/dev/null

A backup is not encrypted, and has all secrets. Keep it private.
`;

const restoreHelp = `
It prints how to start the node and add others. If it is interrupted, run it
again. An app begins on hold: no timer, task or cron runs until rxraft resume.
A restore runs no trigger. Keep onDisk if the old nodes had it, unless the
data fits into memory.

Revisions and lock tokens must not repeat those of the lost cluster, so the new
log begins at least a billion entries after the source. That is too few if the
cluster has since averaged over 1,000 entries a second, or was restored or
recovered. Then give --after-index the highest index that it may have reached.
To get an index from a lock token, divide the token by 4096.
`;

const kindsOfRecover = `\
This command is for replica(), apps and key-value stores. If your program opens
diskStore itself, as with loop or customReplica, call seedStore of
'rxraft/storage' instead.
`;

const stepsOfLoop = `\
A voter on loop ends with an error on an emptied folder. Let the leader call
changeConfig(toDemoted(config, id)), start the node, and make it a voter with
toJointConsensus when it has caught up.
`;

const kindsOfResync = `\
A replica(), a customReplica, an app or a key-value store rejoins by itself.
${stepsOfLoop}`;

const resyncSteps = `Start the node again: it gets the data from the other nodes. They must be a
majority without it, so resync only one node at a time.
The folder below has the old files. Delete it when the node has all data.
You can undo this until the node prints "gets its data": stop the node,
delete identity-* in that folder, and start the node with it as --data.
`;

const recoverHelp = `
Stop the remaining nodes, and run this on each. It shows the last log entry of
the folder, and asks before it changes anything. Confirm only on the node with
the highest term, and among equal terms, the highest index.

An app begins on hold: no timer, task or cron runs until rxraft resume.

${kindsOfRecover}`;

export function addBackupCommands(program: Command): void {
  client(program, 'backup', 'Write all data of the cluster to a file, while it runs.')
    .argument('<file>', 'the file to write; - is standard output')
    .option('--force', 'replace an existing file')
    .addHelpText('after', backupHelp)
    .action(async (path: string, flags: ClientFlags & { readonly force?: true }) => {
      const isOutput = isStandardOutput(path);
      if (isOutput && process.stdout.isTTY) {
        throw new UsageError('a backup is binary: give a file, or redirect the output');
      }
      if (flags.force !== true && existsSync(path) && !(await isStream(path))) {
        const text = 'the file exists: choose another name, or replace it with --force';
        throw new BackupError(path, text);
      }
      const endWait = announceWait('Waiting for a leader, and for a node to send its data.');
      const received = receiveBackup(flags.nodes, path, flags.timeout * 1000, tlsOf(flags));
      const head = await received.finally(endWait);
      (isOutput ? process.stderr : process.stdout).write(`${path}: ${describe(head)}\n`);
    });
  program
    .command('resync')
    .description('Make a stopped node get all data from the others again.')
    .requiredOption('--data <folder>', 'folder of the node; its files are kept in a subfolder')
    .addHelpText('after', `\n${kindsOfResync}`)
    .action(async ({ data }: { readonly data: string }) => {
      const { setDataAside } = await import('./resync.js');
      await interruptible(async () => {
        const { copy, kind } = await setDataAside(resolve(data));
        if (kind === 'unknown') process.stdout.write(`${kindsOfResync}\n`);
        const steps =
          kind === 'bare' ? `${stepsOfLoop}The folder below has the old files.\n` : resyncSteps;
        process.stdout.write(`${steps}${copy}\n`);
      });
    });
  newCluster(program, 'restore', 'Make a new cluster of one node from a backup or an archive.')
    .argument('<source>', fromHelp, parseSource)
    .requiredOption('--id <id>', 'id of the new node')
    .option('--at <moment>', atHelp, parseMoment)
    .option('--hold', 'the default for an app; refused for other data')
    .option('--no-hold', 'run pending work at once, even if it was done since')
    .addHelpText('after', restoreHelp)
    .action(async (path: string, flags: RestoreFlags) => {
      const { restore } = await import('./restore.js');
      await restore(path, flags);
    });
  newCluster(program, 'recover', 'After the loss of a majority: start over from one node.')
    .option('--yes', 'do not ask for a confirmation')
    .addHelpText('after', recoverHelp)
    .action(async (flags: NewClusterFlags & { readonly yes?: true }) => {
      const { recover } = await import('./recover.js');
      await interruptible((signal) => recover(flags, flags.yes === true, signal));
    });
}

function parseAfterIndex(text: string): LogIndex {
  if (/^\d+$/.test(text) && Number(text) <= maxAfterIndex) return Number(text);
  throw new InvalidArgumentError(
    `It must be a log index of at most ${maxAfterIndex}. Divide a lock token by 4096.`,
  );
}

function newCluster(program: Command, name: string, description: string): Command {
  return program
    .command(name)
    .description(description)
    .requiredOption('--data <folder>', 'folder for the data of the node')
    .option('--cluster <name>', 'name of the new cluster (default: a random one)')
    .option('--after-index <index>', 'begin the log after this index at least', parseAfterIndex);
}
