/** What all commands share: the general help, the version, errors and exit codes. */
import { readFileSync } from 'node:fs';
import { styleText } from 'node:util';
import { Command, CommanderError } from 'commander';
import { stripControlCharsInLines, wrapped } from '../../codec/internal.js';
import { errorMessage, OutcomeUnknown } from '../../errors.js';
import { preferLocalApp } from './app/find-app.js';
import { UsageError } from './shell/input.js';
import { acceptLists, refuseRepeats } from './shell/lists.js';
import { flushAndExit, exitCodes, reportPartialWrites } from './shell/output.js';
import { keepOwnerOfData } from './shell/sudo.js';

const examples = `Examples:
  $ rxraft start                      three local nodes
  $ rxraft status
  $ rxraft put color blue
  $ rxraft tables                     of an app
  $ rxraft backup today.backup
  $ rxraft relay                      for rooms of pages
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

export async function runProgram(addCommands: (program: Command) => void): Promise<void> {
  reportPartialWrites();
  process.stdout.once('error', onOutputError);
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  // Treat an empty variable as unset.
  if (process.env['RXRAFT_NODES'] === '') delete process.env['RXRAFT_NODES'];
  if (process.env['RXRAFT_CERTS'] === '') delete process.env['RXRAFT_CERTS'];
  if (process.env['RXRAFT_TOKEN'] === '') delete process.env['RXRAFT_TOKEN'];
  const program = new Command('rxraft')
    .description('Run and operate rxraft clusters: apps, reducers, keys and rooms.')
    .version(version())
    // Otherwise a key, a value or an id that begins with -V would only print the version.
    .enablePositionalOptions(process.argv.slice(3).join(' ') !== '--version')
    .configureHelp({ minWidthToWrap: 20 })
    .showHelpAfterError('See --help of the command.')
    .addHelpText('before', examples)
    .addHelpText('after', exitCodesHelp)
    .exitOverride();
  addCommands(program);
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
    const text = styleText('red', wrapped(`rxraft: ${cause}`, stderr.columns), { stream: stderr });
    // Exit even if sockets are open, so that a supervisor can restart a failed node.
    stderr.write(`${text}\n`, flushAndExit);
  }
}
