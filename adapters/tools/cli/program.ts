/**
 * The program `rxraft`: runs a cluster or a single node, and sends requests to a cluster. Commands
 * import the server, the disk store and the simulator on demand, so that the others start faster.
 */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { fromEvent, merge, ReplaySubject, take } from 'rxjs';
import { addSimulateCommand } from '../testing/campaign/command.js';
import { addAppCommands } from './app/commands.js';
import { addBackupCommands } from './restore/backup-commands.js';
import { defaultPorts, nodeList } from './shell/client-commands.js';
import { addCertsCommand } from './cluster/certs-command.js';
import { addClusterCommands } from './cluster/cluster-commands.js';
import { addKeyCommands } from './keys/key-commands.js';
import { addListCommand } from './keys/list-command.js';
import { addTxnCommand } from './keys/txn-command.js';
import { addWatchCommand } from './keys/watch-command.js';
import { addExportCommand } from './export/export-command.js';
import { addImportCommand } from './import/import-command.js';
import { addLoginCommand } from './cluster/login-command.js';
import { addMigrateCommand } from './migrate/migrate-command.js';
import { addLabCommand } from './serve/lab-command.js';
import { addHistoryCommand } from './past/history-command.js';
import { addVerifyCommand } from './past/verify-command.js';
import { addRelayCommand } from './serve/relay-command.js';
import { addReplayCommand } from './cluster/replay-command.js';
import { addRehearseCommand } from './rehearse/rehearse-command.js';
import type { ArchiveFlags } from './serve/node-options.js';
import {
  archiveOf,
  clusterName,
  days,
  electionTimeout,
  megabytes,
  nodeOptions,
  originsOf,
  integerAtLeast,
  positiveInteger,
  startMembers,
} from './serve/node-options.js';
import { runProgram } from './run-program.js';

interface StartFlags extends NodeFlags {
  readonly data: string;
  readonly ports: string;
  readonly page?: number;
}

interface NodeFlags extends ArchiveFlags {
  readonly cluster?: string;
  readonly snapshotEvery?: number;
  readonly electionTimeoutMs?: number;
  readonly maxState?: number;
  readonly onDisk?: true;
  readonly allowOrigin?: string;
}

function portNumber(text: string): number {
  const number = Number(text);
  if (/^\d{1,5}$/.test(text) && number <= 65_535) return number;
  throw new InvalidArgumentError('It must be a port from 0 to 65535; 0 takes any free port.');
}

function logPath(text: string): string {
  return text === '-' ? '/dev/stdout' : text;
}

/** The options that `start` and `node` share. They are rare, so the help has them last. */
function addServerOptions(command: Command): void {
  command
    .option('--cluster <name>', 'name of the cluster, the same on all nodes (default: their ids)')
    .option(
      '--snapshot-every <entries>',
      'log entries after which a snapshot is due (10,000)',
      positiveInteger,
    )
    .option(
      '--election-timeout-ms <ms>',
      'wait this long for a leader; raise it for slow networks and disks (400)',
      electionTimeout,
    )
    .option('--on-disk', 'keep the keys on disk instead of in memory')
    .option(
      '--max-state <MB>',
      'limit of keys and values, also as 50GB (half of the heap; on disk, a sixth of the space)',
      megabytes,
    )
    .option('--archive <folder>', 'keep all writes in this folder, to read or restore past data')
    .option('--archive-keep-days <days>', 'how far back the archive reaches (7)', days)
    .option('--allow-origin <origin,…>', 'other web pages that may read and write');
}

function addServerCommands(program: Command): void {
  const startCommand = program
    .command('start')
    .description('Run a cluster on this machine, one process per node.')
    .option('--data <folder>', 'folder for the data of all nodes', './data')
    .option('--ports <port,…>', 'ports of the nodes; one node per port', defaultPorts)
    .option('--page <port>', 'port of the dashboard (7100, or any free port)', portNumber)
    .action(async (flags: StartFlags) => {
      const members = startMembers(flags.ports);
      const { start } = await import('./serve/start.js');
      const stop$ = new ReplaySubject<unknown>(1);
      const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
      // Stay subscribed: without a listener a second Ctrl-C would end the process at once.
      const signal$ = merge(...signals.map((name) => fromEvent(process, name)));
      signal$.subscribe(() => undefined);
      signal$.pipe(take(1)).subscribe(stop$);
      const { cluster = clusterName(members), snapshotEvery, maxState, electionTimeoutMs } = flags;
      const origins = originsOf(flags.allowOrigin);
      const areDefault = flags.ports === defaultPorts;
      const nodeArgs = ['--cluster', cluster];
      if (snapshotEvery !== undefined) nodeArgs.push('--snapshot-every', String(snapshotEvery));
      if (maxState !== undefined) nodeArgs.push('--max-state', String(maxState));
      if (electionTimeoutMs) nodeArgs.push('--election-timeout-ms', String(electionTimeoutMs));
      if (flags.onDisk) nodeArgs.push('--on-disk');
      const { archive } = archiveOf(flags);
      if (archive) nodeArgs.push('--archive', archive.folder);
      if (archive?.keepDays) nodeArgs.push('--archive-keep-days', String(archive.keepDays));
      process.exitCode = await start({
        program: fileURLToPath(new URL('../../adapters/cli/main.js', import.meta.url)),
        data: resolve(flags.data),
        members,
        nodeArgs,
        origins,
        stop$,
        areDefault,
        pagePort: flags.page ?? (areDefault ? 7100 : 0),
        print: (text) => process.stdout.write(text),
        printError: (text) => process.stderr.write(text),
      });
      process.exit();
    });
  const nodeCommand = program
    .command('node')
    .description('Run one node of a cluster across several machines.')
    .addHelpText('before', nodeExample)
    .addHelpText('after', nodeHelp)
    .option('--id <id>', 'id of the node; it can never change')
    .requiredOption('--data <folder>', 'folder for the data of this node only')
    .requiredOption('--listen <host:port>', 'address for clients and other nodes')
    .option('--advertise <host:port>', 'where others reach this node (default: where it listens)')
    .option('--peers <id=host:port,…>', 'start a new cluster with these other nodes')
    .option('--certs <folder>', 'encrypt all connections; the folder comes from rxraft certs')
    .option('--join <host:port,…>', 'join the running cluster of these nodes', nodeList)
    .option('--alone', 'start a new cluster of one node')
    .option('--discover <domain>', 'start a cluster of the hosts NAME-0, NAME-1, … of this domain')
    .option('--expect <nodes>', 'how many hosts start the cluster of --discover', positiveInteger)
    .option(
      '--priority <number>',
      'the highest priority leads (1); "never": do not lead',
      (text) => (text === 'never' ? text : integerAtLeast(0)(text)),
    )
    .option(
      '--record <file>',
      'keep the newest events of the node, for replay and the lab',
      logPath,
    )
    .option('--record-values', 'also record keys and values')
    .option('--trace <file>', 'write every protocol event to this file, as lines of JSON', logPath)
    .option('--trace-limit <MiB>', 'keep the newest part of the trace (256)', positiveInteger)
    .option('--allow-host <name,…>', 'names of proxies and services that lead to this node')
    .option('--tokens <file>', 'also accept clients with these tokens')
    .option('--audit <file>', 'write who has changed what to this file', logPath)
    .option('--insecure', 'allow other machines to connect without certificates')
    .option(
      '--snapshot-interval <s>',
      'also take a snapshot after this many seconds',
      positiveInteger,
    )
    .option(
      '--snapshot-rate <MiB/s>',
      'limit for sending a snapshot to a node (64)',
      positiveInteger,
    )
    .action(async (flags: Parameters<typeof nodeOptions>[0]) => {
      const { nodeProcess } = await import('./serve/node-process.js');
      await nodeProcess(nodeOptions(flags));
      process.exit();
    });
  [startCommand, nodeCommand].forEach(addServerOptions);
}

const nodeExample = `Example, for the first of three machines:
  $ rxraft node --id n1 --data ./data --certs ./certs/n1 \\
    --listen 10.0.0.1:7101 --peers \\
    n1=10.0.0.1:7101,n2=10.0.0.2:7101,n3=10.0.0.3:7101
`;

const nodeHelp = `
logrotate can rotate the files of --audit and --trace
without sending a signal. Set dateext, because the node uses
the name FILE.1 itself. --trace costs one system call for
each event.

If the values are large, start the node as follows. That
saves CPU time, and costs some tens of MB of memory.
  $ node --heap-growing-percent=400 $(which rxraft) node …
`;

export function main(): Promise<void> {
  return runProgram((program) => {
    program.commandsGroup('Run nodes:');
    addServerCommands(program);
    addRelayCommand(program);

    program.commandsGroup('Operate a cluster:');
    addClusterCommands(program);
    addCertsCommand(program);
    addLoginCommand(program);

    program.commandsGroup('Read and change data:');
    addKeyCommands(program);
    addListCommand(program);
    addTxnCommand(program);
    addWatchCommand(program);
    addExportCommand(program);
    addImportCommand(program);

    program.commandsGroup('Operate an app:');
    addAppCommands(program);
    addRehearseCommand(program);

    program.commandsGroup('Back up and recover:');
    addBackupCommands(program);
    addVerifyCommand(program);
    addHistoryCommand(program);
    addMigrateCommand(program);

    program.commandsGroup('Learn and test:');
    addSimulateCommand(program);
    addLabCommand(program);
    addReplayCommand(program);
    program.helpCommand('help [command]', 'Print the flags of a command.');
  });
}
