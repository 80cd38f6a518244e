#!/usr/bin/env node
/**
 * The program `rxraft`: runs a cluster or a single node, and sends requests to a cluster. Commands
 * import the server, the disk store and the simulator on demand, so that clients start faster.
 */
import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { fromEvent, merge, ReplaySubject, take } from 'rxjs';
import { addSimulateCommand } from '../testing/campaign/command.js';
import { errorMessage, OutcomeUnknown } from '../errors.js';
import { addAppCommands } from './app/commands.js';
import { preferLocalApp } from './app/find-app.js';
import { addBackupCommands } from './backup-commands.js';
import { defaultPorts, nodeList } from './client-commands.js';
import { addCertsCommand } from './certs-command.js';
import { addClusterCommands } from './cluster-commands.js';
import { UsageError } from './input.js';
import { addKeyCommands } from './key-commands.js';
import { addListCommand } from './list-command.js';
import { addTxnCommand } from './txn-command.js';
import { addWatchCommand } from './watch-command.js';
import { addExportCommand } from './export-command.js';
import { addImportCommand } from './import-command.js';
import { addLoginCommand } from './login-command.js';
import { addMigrateCommand } from './migrate-command.js';
import { addLabCommand } from './lab-command.js';
import { addHistoryCommand } from './past/history-command.js';
import { addVerifyCommand } from './past/verify-command.js';
import { addRelayCommand } from './relay-command.js';
import { addReplayCommand } from './replay-command.js';
import { addRehearseCommand } from './rehearse-command.js';
import { flushAndExit, exitCodes, reportPartialWrites } from './output.js';
import type { ArchiveFlags } from './node-options.js';
import {
  archiveOf,
  clusterName,
  days,
  megabytes,
  nodeOptions,
  originsOf,
  integerAtLeast,
  positiveInteger,
  startMembers,
} from './node-options.js';
import { stripControlCharsInLines, paintFor, wrapped } from '../codec/text.js';
import { acceptLists, refuseRepeats } from './lists.js';
import { keepOwnerOfData } from './sudo.js';

interface StartFlags extends NodeFlags {
  readonly data: string;
  readonly ports: string;
  readonly page?: number;
}

interface NodeFlags extends ArchiveFlags {
  readonly cluster?: string;
  readonly snapshotEvery?: number;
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
    .option('--on-disk', 'keep the keys on disk instead of in memory (needs Node 22.13)')
    .option(
      '--max-state <MB>',
      'limit of keys and values, also as 50GB (half of the heap; on disk, a sixth of the space)',
      megabytes,
    )
    .option('--archive <folder>', 'keep all writes in this folder, to read or restore past data')
    .option('--archive-keep-days <days>', 'how far back the archive reaches (7)', days)
    .option('--allow-origin <origin,…>', 'other web pages that may read and write')
    .hook('preAction', () => requireSqlite(command.opts()));
}

function requireSqlite({ onDisk }: NodeFlags): void {
  if (onDisk === undefined || isBuiltin('node:sqlite')) return;
  throw new UsageError(
    `--on-disk: it needs node:sqlite, which this runtime (Node ${process.versions.node}) lacks: ` +
      'use Node 22.13 or later, or keep the data in memory',
  );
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
      const { start } = await import('./start.js');
      const stop$ = new ReplaySubject<unknown>(1);
      const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
      // Stay subscribed: without a listener a second Ctrl-C would end the process at once.
      const signal$ = merge(...signals.map((name) => fromEvent(process, name)));
      signal$.subscribe(() => undefined);
      signal$.pipe(take(1)).subscribe(stop$);
      const { cluster = clusterName(members), snapshotEvery, maxState } = flags;
      const origins = originsOf(flags.allowOrigin);
      const areDefault = flags.ports === defaultPorts;
      const nodeArgs = ['--cluster', cluster];
      if (snapshotEvery !== undefined) nodeArgs.push('--snapshot-every', String(snapshotEvery));
      if (maxState !== undefined) nodeArgs.push('--max-state', String(maxState));
      if (flags.onDisk) nodeArgs.push('--on-disk');
      const { archive } = archiveOf(flags);
      if (archive) nodeArgs.push('--archive', archive.folder);
      if (archive?.keepDays) nodeArgs.push('--archive-keep-days', String(archive.keepDays));
      process.exitCode = await start({
        program: fileURLToPath(import.meta.url),
        data: resolve(flags.data),
        ...{ members, nodeArgs, origins, stop$, areDefault },
        pagePort: flags.page ?? (areDefault ? 7100 : 0),
        print: (text) => process.stdout.write(text),
        printError: (text) => process.stderr.write(text),
        paint: paintFor(process.stdout),
      });
      process.exit();
    });
  const nodeCommand = program
    .command('node')
    .description('Run one node of a cluster across several machines.')
    .addHelpText('before', nodeExample)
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
      const { nodeProcess } = await import('./node-process.js');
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

const examples = `Examples:
  $ rxraft start                      three local nodes
  $ rxraft put color blue
  $ rxraft get color
  $ rxraft put color red --if blue    compare and set
  $ rxraft put picture --file cat.png
  $ rxraft put user/1 ann --ttl 60    expires in a minute
  $ rxraft list user/ --values
  $ rxraft tables                     of an app
  $ rxraft status
  $ rxraft add n4 127.0.0.1:7104      n4 runs with --join
  $ rxraft remove n2
  $ rxraft certs ./certs --peers …    for several hosts
  $ rxraft watch --prefix user/       print changes
  $ rxraft backup today.backup        see also restore
  $ rxraft relay                      for rooms of pages
  $ rxraft simulate                   test in virtual time
  $ rxraft lab                        see how Raft works
`;

const exitCodesHelp = `
Exit codes: 0 done, 1 refused or not found, 2 wrong usage,
3 unknown: the request may or may not have been done.
`;

function version(): string {
  const path = new URL('../../../package.json', import.meta.url);
  return (JSON.parse(readFileSync(path, 'utf8')) as { readonly version: string }).version;
}

/** Drops `help` before an unknown command: commander would show the general help and no error. */
function argumentsOf(program: Command): string[] {
  const { argv } = process;
  const [help, name] = argv.slice(2);
  if (help !== 'help' || name === undefined || name.startsWith('-')) return argv;
  const isCommand = program.commands.some((command) => command.name() === name);
  return isCommand ? argv : [...argv.slice(0, 2), ...argv.slice(3)];
}

/** The command goes on, because a node must outlast a full disk for its output. */
function onOutputError({ code, message }: NodeJS.ErrnoException): void {
  // A closed pipe, as in `rxraft watch | head`, or a closed terminal is not an error.
  if (code === 'EPIPE' || code === 'ECONNRESET' || process.stdout.isTTY) return;
  process.stderr.write(`rxraft: the output is incomplete: ${message}\n`);
  process.once('exit', () => (process.exitCode ||= exitCodes.refused));
}

async function main(): Promise<void> {
  reportPartialWrites();
  process.stdout.once('error', onOutputError);
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  // Treat an empty variable as unset.
  if (process.env['RXRAFT_NODES'] === '') delete process.env['RXRAFT_NODES'];
  if (process.env['RXRAFT_CERTS'] === '') delete process.env['RXRAFT_CERTS'];
  if (process.env['RXRAFT_TOKEN'] === '') delete process.env['RXRAFT_TOKEN'];
  const program = new Command('rxraft')
    .description('A replicated key-value store: durable, linearizable, and fault-tolerant.')
    .version(version())
    // Otherwise a key, a value or an id that begins with -V would only print the version.
    .enablePositionalOptions(process.argv.slice(3).join(' ') !== '--version')
    .configureHelp({ minWidthToWrap: 20 })
    .showHelpAfterError('See --help of the command.')
    .addHelpText('before', examples)
    .addHelpText('after', exitCodesHelp)
    .exitOverride();
  addServerCommands(program);
  addRelayCommand(program);
  addKeyCommands(program);
  addListCommand(program);
  addTxnCommand(program);
  addExportCommand(program);
  addImportCommand(program);
  addAppCommands(program);
  addClusterCommands(program);
  addWatchCommand(program);
  addBackupCommands(program);
  addVerifyCommand(program);
  addHistoryCommand(program);
  addMigrateCommand(program);
  addRehearseCommand(program);
  addCertsCommand(program);
  addLoginCommand(program);
  addSimulateCommand(program);
  addLabCommand(program);
  addReplayCommand(program);
  program.commands.forEach(acceptLists);
  program.commands.forEach(refuseRepeats);
  program.hook('preAction', (_, command) => keepOwnerOfData(command));
  program.hook('preAction', (_, command) => preferLocalApp(command));
  try {
    await program.parseAsync(argumentsOf(program));
  } catch (error) {
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? exitCodes.done : exitCodes.usage;
      return;
    }
    process.exitCode = error instanceof UsageError ? exitCodes.usage : exitCodes.refused;
    const doubt = error instanceof OutcomeUnknown ? 'it may or may not have been done: ' : '';
    if (doubt !== '') process.exitCode = exitCodes.unknown;
    // The message can contain text from the network: strip control characters.
    const cause = stripControlCharsInLines(doubt + errorMessage(error));
    const { stderr } = process;
    const text = `${paintFor(stderr).red(wrapped(`rxraft: ${cause}`, stderr.columns))}\n`;
    // Exit even if sockets are open, so that a supervisor can restart a failed node.
    stderr.write(text, flushAndExit);
  }
}

await main();
