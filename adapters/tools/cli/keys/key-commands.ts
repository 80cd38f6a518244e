/** The commands `put`, `get` and `delete`. */
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';
import { printable } from '../../../codec/internal.js';
import { changeRequest, secondsToMs } from '../../../data/key-value/internal.js';
import type { Answer, Request } from '../../../data/key-value/internal.js';
import type { Condition } from '../../../data/store/internal.js';
import { limits, maxKeyBytes } from '../../../data/store/internal.js';
import { askIsApp, isApp, keepUnknownHelp, rawHelp } from '../app/find-app.js';
import { liveRecords } from '../app/reader.js';
import { deleteRecord, getRecord, setRecord } from '../app/records.js';
import { keyCommand } from '../shell/client-commands.js';
import { InputError, keyOf, UsageError, utf8Of, valueOf } from '../shell/input.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import type { Outcome } from '../shell/output.js';
import { failureOutcome, outcome, report, unexpectedAnswer } from '../shell/output.js';
import { addPastOptions } from '../past/flags.js';
import type { ReaderFlags } from '../past/readers.js';
import { withReader } from '../past/readers.js';
import type { KeyFlags, KeyReader } from './store.js';
import { jsonKey, keyCount, requestWithFlags, withStore } from './store.js';

export type KeyRequest = Extract<Request, { readonly type: 'command' | 'get' }>;

interface ChangeFlags extends KeyFlags {
  readonly if?: string;
  readonly ifAbsent?: true;
  readonly file?: string;
  /** In milliseconds. */
  readonly ttl?: number;
  readonly prefix?: string;
  readonly all?: true;
}

function definePut(command: Command): void {
  command
    .argument('<key>', 'text of at most 64 KiB; of an app: TABLE/KEY')
    .argument('[value]', 'text of at most 1 MiB; - reads it from standard input')
    .option('--file <path>', 'read the value from a file')
    .option('--ttl <seconds>', 'delete the key after this time', parseTtlMs)
    .option('--if <value>', 'only if the current value equals this one (compare and set)')
    .option('--if-absent', 'only if the key does not exist')
    .option('--keep-unknown', keepUnknownHelp)
    .option('--hex', 'the key is given in hexadecimal')
    .action(async (name: string, text: string | undefined, flags: ChangeFlags) => {
      const key = keyOf(name, flags.hex === true);
      const condition = conditionOf(flags);
      const value = await valueOf({ text, file: flags.file, stdin: process.stdin });
      await byKind(key, flags, {
        app: () => setRecord(name, value, flags),
        store: () => put(key, value, condition, flags),
      });
    });
}

export function addKeyCommands(program: Command): void {
  definePut(keyCommand(program, 'put', 'Set the value of a key, or a record as JSON.'));
  definePut(keyCommand(program, 'set', 'The same as put.'));
  addPastOptions(keyCommand(program, 'get', 'Print the value of a key, byte for byte.'))
    .argument('<key>', 'of an app: TABLE/KEY, whose record is printed as JSON')
    .option('--raw', rawHelp)
    .option('--stale', 'read from one node without asking a majority; may be outdated')
    .option('--hex', 'the key is given in hexadecimal')
    .action(async (name: string, flags: ReaderFlags & { readonly stale?: true }) => {
      const key = keyOf(name, flags.hex === true);
      if (flags.from !== undefined) {
        return withReader(flags, {
          app: (records) => getRecord(records, name),
          store: (store) => getPastValue(store, key),
        });
      }
      await byKind(key, flags, {
        app: () => getRecord(liveRecords(flags), name),
        store: () => ask({ type: 'get', key, stale: flags.stale === true }, flags),
      });
    });
  keyCommand(program, 'delete', 'Delete a key, or all keys with a prefix.')
    .argument('[key]')
    .addOption(
      new Option('--prefix <text>', 'delete the keys that begin with this').conflicts('if'),
    )
    .addOption(new Option('--all', 'delete all keys').conflicts('if'))
    .option('--if <value>', 'only if the current value equals this one')
    .option('--hex', 'the key is given in hexadecimal')
    .action(async (name: string | undefined, flags: ChangeFlags) => {
      if ([name, flags.prefix, flags.all].filter((each) => each !== undefined).length !== 1) {
        throw new UsageError('give one of a key, --prefix <text> and --all');
      }
      if (name === undefined) return deleteRange(flags);
      const key = keyOf(name, flags.hex === true);
      const condition = conditionOf(flags);
      await byKind(key, flags, {
        app: () => deleteRecord(name, flags),
        store: () => ask({ type: 'command', command: { type: 'delete', key, condition } }, flags),
      });
    });
}

/** Asks what the cluster runs, and does the work for that. */
async function byKind(
  key: Uint8Array,
  flags: KeyFlags,
  work: Record<'app' | 'store', () => Promise<void>>,
): Promise<void> {
  const answer = key.length <= maxKeyBytes && (await askIsApp(flags));
  if (typeof answer === 'boolean') await (answer ? work.app() : work.store());
  else await report(outcome('refused', `${nameOf(key)}: refused: ${answer.text}`));
}

async function put(
  key: Uint8Array,
  value: Uint8Array,
  condition: Condition,
  flags: ChangeFlags,
): Promise<void> {
  const command = { type: 'put', key, value, condition } as const;
  const request = changeRequest(command, { ttlMs: flags.ttl ?? 0 });
  await report(keyOutcome({ type: 'command', command }, await requestWithFlags(request, flags)));
}

async function ask(request: KeyRequest, flags: KeyFlags): Promise<void> {
  await report(keyOutcome(request, await requestWithFlags(request, flags)));
}

async function getPastValue(store: KeyReader, key: Uint8Array): Promise<void> {
  const value = await store.get(jsonBytes.decode(key));
  const answer: Answer =
    value === undefined ? { type: 'missing' } : { type: 'value', value: jsonBytes.encode(value) };
  await report(keyOutcome({ type: 'get', key, stale: false }, answer));
}

export function keyOutcome(request: KeyRequest, answer: Answer): Outcome {
  const key = nameOf(request.type === 'get' ? request.key : request.command.key);
  switch (answer.type) {
    case 'done':
    case 'committed':
      return outcome('done');
    case 'value':
      return { ...outcome('done'), value: answer.value };
    case 'missing':
      return outcome('refused', `${key}: not found`);
    case 'conflict':
    case 'checkFailed':
      return outcome('refused', `${key}: ${conflictOf(request)}; nothing was changed`);
    case 'refused':
    case 'unknown':
      return failureOutcome(key, answer, 'Read the key to find out');
    default:
      return outcome('refused', `${key}: ${unexpectedAnswer(answer.type)}`);
  }
}

/** A key above the limit names nothing in the store, and would bury the message. */
function nameOf(key: Uint8Array): string {
  return key.length > maxKeyBytes ? `${printable(key.subarray(0, 80))}…` : printable(key);
}

function conflictOf(request: Request): string {
  const condition = request.type === 'command' ? request.command.condition : null;
  return condition === 'absent' ? 'the key exists already' : 'the value is different or missing';
}

async function deleteRange(flags: ChangeFlags): Promise<void> {
  const range = flags.all ? { all: flags.all } : { prefix: jsonKey(flags.prefix ?? '', flags) };
  if (await isApp(flags)) {
    throw new InputError('this is an app: delete one TABLE/KEY, or many in a command or migration');
  }
  const count = await withStore(flags, (store) => store.deleteRange(range));
  process.stderr.write(`Deleted ${keyCount(count)}.\n`);
}

function conditionOf(flags: ChangeFlags): Condition {
  if (flags.if !== undefined && flags.ifAbsent) {
    throw new UsageError('--if and --if-absent exclude each other: use one of them');
  }
  if (flags.ifAbsent) return 'absent';
  return flags.if === undefined ? null : utf8Of(flags.if, '--if', 'use rxraft txn');
}

function parseTtlMs(seconds: string): number {
  const ms = secondsToMs(seconds);
  if (ms > 0 && ms <= limits.ttlMs) return ms;
  throw new InvalidArgumentError('It must be a number of seconds, above 0 and up to 100 years.');
}
