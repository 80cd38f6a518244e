/** The command `history`: prints the versions of one key or record, or the changes of many. */
import type { Command } from 'commander';
import { Option } from 'commander';
import type { MigrationProgress } from '../../../data/app/internal.js';
import { ownKeys, plainValues } from '../../../data/app/internal.js';
import type { ChangeReader, Version } from '../../../data/archive/internal.js';
import { counted, printable } from '../../../codec/internal.js';
import type { Key, Store } from '../../../data/store/internal.js';
import { areKeysOfApp, onlyKey, toBytes, toKey, withPrefix } from '../../../data/store/internal.js';
import { rawHelp } from '../app/find-app.js';
import { InputError, keyOf, UsageError } from '../shell/input.js';
import { writeOutput } from '../shell/output.js';
import type { SecretFlags } from '../export/secret-tables.js';
import { SecretFilter, secretsHelp } from '../export/secret-tables.js';
import type { PastFlags, ReadOptions } from './flags.js';
import { atHelp, fromHelp, parseMoment, parseSource, printNote, whileReading } from './flags.js';
import type { LineFlags } from './history-lines.js';
import { historyLine, isKeyOfRecord } from './history-lines.js';
import { PastProgress } from './progress.js';

interface HistoryFlags extends PastFlags, LineFlags, SecretFlags {
  readonly from: string;
  readonly prefix?: string;
  readonly all?: true;
}

/** Ends the replay, as in `rxraft history … | head`. */
class OutputClosed extends Error {}

const help = `
Each line has the time, the revision and the value.
For a table or a prefix, it also has the key:
  $ rxraft history members/ --from /backup/shop --since 2027-03-01T14:00Z

To read the data just before a change, give its
revision minus 1 as --at to get or export.
A time can't separate the writes of one millisecond.

The time is "earlier" for a version from a snapshot, and "unknown" if the log
has none. With --json, a line has time, revision, and one of record, value and
"deleted":true. As in an export, "migrated" is a record's last migration.
The exit code is 1 if the key has no version.
`;

export function addHistoryCommand(program: Command): void {
  program
    .command('history')
    .description('Print each change of a key, record or table, oldest first.')
    .argument('[key]', 'of an app: TABLE/KEY, or TABLE/ for all its records')
    .requiredOption('--from <path>', fromHelp, parseSource)
    .option('--since <moment>', 'only the changes after this revision or time', parseMoment)
    .option('--at <moment>', `end at ${atHelp}`, parseMoment)
    .option('--prefix <text>', 'all keys that begin with this')
    .addOption(new Option('--all', 'all keys').conflicts('prefix'))
    .option('--json', 'print a line of JSON for each')
    .option('--secrets', secretsHelp)
    .option('--raw', rawHelp)
    .option('--hex', 'the key is given in hexadecimal')
    .addHelpText('after', help)
    .action((name: string | undefined, flags: HistoryFlags) =>
      printHistory(name, flags.all ? { ...flags, prefix: '' } : flags).catch((error: unknown) => {
        if (!(error instanceof OutputClosed)) throw error;
      }),
    );
}

async function printHistory(name: string | undefined, flags: HistoryFlags): Promise<void> {
  const text = name ?? flags.prefix;
  if (text === undefined || (name !== undefined && flags.prefix !== undefined)) {
    throw new UsageError('give either a key, a table as TABLE/, --prefix or --all');
  }
  const key = toKey(keyOf(text, flags.hex === true));
  if (name === undefined || flags.since !== undefined) return printChanges(key, flags);
  // `TABLE/` is also the name of the record with the empty key, which comes first.
  const mayBeTable = !flags.hex && key.endsWith('/');
  if (await printVersions(key, mayBeTable, flags)) return;
  if (!mayBeTable) throw notFound(key);
  await printChanges(key, flags);
}

/** False: the key has no version. */
async function printVersions(key: Key, mayBeTable: boolean, flags: HistoryFlags): Promise<boolean> {
  const { from, at } = flags;
  const { describePoint, readVersions } = await import('../../../data/archive/internal.js');
  const seen = { versions: 0, faults: 0, isApp: false };
  const onVersion = async (version: Version): Promise<void> => {
    if (version.type === 'gap') {
      if (version.isFault) seen.faults += 1;
      return printNote(`Warning: versions may be missing here: ${version.text}`);
    }
    seen.versions += 1;
    seen.isApp = version.isApp;
    const stored = version.isApp && version.beside ? plainValues.decode(version.beside) : undefined;
    const progress = stored as MigrationProgress | undefined;
    await print(historyLine({ ...version, key, showsKey: false, progress }, flags));
  };
  const beside = ownKeys.migrations + tableOf(key);
  const point = await reading((options) =>
    readVersions(from, key, { ...options, at, beside }, onVersion),
  ).catch((error: unknown) => {
    if (error instanceof OutputClosed && seen.faults > 0) return null;
    throw error;
  });
  if (point !== null && (seen.versions > 0 || !mayBeTable)) {
    printNote(`Read ${from} up to ${describePoint(point)}.`);
  }
  if (seen.faults > 0) {
    throw new InputError(`${from} has missing or damaged files: see rxraft verify`);
  }
  if (mayBeTable && seen.isApp) {
    printNote('Warning: this is one record. For all that begin with this text, give --prefix.');
  }
  return seen.versions > 0;
}

async function printChanges(start: Key, flags: HistoryFlags): Promise<void> {
  const { from, since, at } = flags;
  const { describeChanges, withChanges } = await import('../../../data/archive/internal.js');
  const isPrefix = ({ keys }: Store): boolean =>
    flags.prefix !== undefined || (!flags.hex && start.endsWith('/') && areKeysOfApp(keys));
  const { newestSecretTables } = await import('./records.js');
  const followed = new PastProgress();
  let secrets: SecretFilter | undefined;
  let count = 0;
  const readerOf = ({ signal }: ReadOptions): ChangeReader => ({
    begin: ({ keys }) => {
      if (areKeysOfApp(keys)) followed.begin(keys);
    },
    isWanted: (key) => key.startsWith(start) || key.startsWith(ownKeys.migrations),
    onWrites: async (writes, store) => {
      const [isApp, showsKey] = [areKeysOfApp(store.keys), isPrefix(store)];
      if (isApp && showsKey) {
        secrets ??= await SecretFilter.of([start], flags, () => newestSecretTables(from, signal));
      }
      // Each command of an app changes keys of rxraft.
      const showsAll = !isApp || start !== '' || (flags.raw ?? flags.hex);
      const lines = writes.flatMap(({ point, changes }) => {
        if (isApp) for (const change of changes) followed.follow(change);
        return changes
          .filter(({ key }) => key.startsWith(start))
          .filter(({ key }) => (showsKey ? showsAll || isKeyOfRecord(key) : key === start))
          .filter(({ key }) => secrets?.allowsKey(key) ?? true)
          .map(({ key, value }) => {
            const progress = followed.byTable.get(tableOf(key));
            return historyLine({ key, showsKey, point, value, isApp, progress }, flags);
          });
      });
      count += lines.length;
      return print(lines.join(''));
    },
  });
  await reading((options) =>
    withChanges(from, { ...options, since, at }, readerOf(options), async (span) => {
      const range = isPrefix(span.store) ? withPrefix(start) : onlyKey(start);
      printNote(`Read ${from} ${describeChanges(span)}: ${counted(count, 'change')}.`);
      secrets?.report('To get them, name them or add --secrets.');
      if (count === 0 && span.store.keys.count(range) === 0) throw notFound(start);
    }),
  );
}

function reading<T>(read: (options: ReadOptions) => Promise<T>): Promise<T> {
  return whileReading(read, process.stderr.isTTY && !process.stdout.isTTY);
}

async function print(lines: string): Promise<void> {
  if (lines !== '' && !(await writeOutput(lines))) throw new OutputClosed();
}

function tableOf(key: Key): string {
  return key.split('/', 1)[0] ?? '';
}

function notFound(key: Key): InputError {
  const hint = /\/./.test(key) ? '' : '. For a table, give TABLE/, and for many keys --prefix';
  return new InputError(`${printable(toBytes(key))}: not found at any moment that was read${hint}`);
}
