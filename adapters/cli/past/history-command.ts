/** The command `history`: prints the versions of one key or record. */
import type { Command } from 'commander';
import { recordText } from '../../app/admin/record-text.js';
import { timersTable } from '../../app/data/layout.js';
import { plainValues } from '../../app/model/users.js';
import type { Version } from '../../archive/index.js';
import { printable } from '../../codec/text.js';
import { toKey } from '../../store/index.js';
import { rawHelp } from '../app/find-app.js';
import { InputError, keyOf } from '../input.js';
import { jsonBytes, toJson, toText } from '../json.js';
import { writeOutput } from '../output.js';
import type { PastFlags } from './flags.js';
import { atHelp, fromHelp, parseMoment, parseSource, printNote, whileReading } from './flags.js';

interface HistoryFlags extends PastFlags {
  readonly from: string;
  readonly json?: true;
  readonly raw?: true;
  readonly hex?: true;
}

type Written = Extract<Version, { readonly type: 'version' }>;

/** Ends the replay, as in `rxraft history … | head`. */
class OutputClosed extends Error {}

const help = `
Each line has the time, the revision and the value.
To read the data just before a change, give its
revision minus 1 as --at to get or export.
`;

export function addHistoryCommand(program: Command): void {
  program
    .command('history')
    .description('Print each version of a key or record, oldest first.')
    .argument('<key>', 'of an app: TABLE/KEY')
    .requiredOption('--from <path>', fromHelp, parseSource)
    .option('--at <moment>', `end at ${atHelp}`, parseMoment)
    .option('--json', 'print a line of JSON for each')
    .option('--raw', rawHelp)
    .option('--hex', 'the key is given in hexadecimal')
    .addHelpText('after', help)
    .action(printHistory);
}

async function printHistory(name: string, flags: HistoryFlags): Promise<void> {
  const { from, at } = flags;
  const key = keyOf(name, flags.hex === true);
  const { describePoint, readVersions } = await import('../../archive/index.js');
  const seen = { versions: 0, faults: 0 };
  const print = async (version: Version): Promise<void> => {
    if (version.type === 'gap') {
      if (version.isFault) seen.faults += 1;
      return printNote(`Warning: versions may be missing here: ${version.text}`);
    }
    seen.versions += 1;
    const isRecord = version.isApp && !flags.raw && !flags.hex && isPathOfRecord(name);
    const line = flags.json ? jsonLine(version, isRecord) : textLine(version, isRecord);
    if (!(await writeOutput(`${line}\n`))) throw new OutputClosed();
  };
  try {
    const point = await whileReading(
      (options) => readVersions(from, toKey(key), { ...options, at }, print),
      process.stderr.isTTY && !process.stdout.isTTY,
    );
    printNote(`Read ${from} up to ${describePoint(point)}.`);
  } catch (error) {
    if (!(error instanceof OutputClosed)) throw error;
  }
  if (seen.faults > 0) {
    throw new InputError(`${from} has missing or damaged files: see rxraft verify`);
  }
  if (seen.versions === 0) {
    throw new InputError(`${printable(key)}: not found at any moment that was read`);
  }
}

/** Not all keys of rxraft itself have a record as their value. */
function isPathOfRecord(name: string): boolean {
  return !name.startsWith('$') || name.startsWith(`${timersTable}/`);
}

function textLine(version: Written, isRecord: boolean): string {
  const { point, value, isFromBase } = version;
  const start = `${timeOf(version) ?? (isFromBase ? 'earlier' : 'unknown')}\t${point.revision}`;
  if (value === null) return `${start}\tdeleted`;
  const text = isRecord ? recordText(plainValues.decode(value)) : toText(jsonBytes.decode(value));
  return `${start}\t${text === 'deleted' ? toJson(text) : text}`;
}

function jsonLine(version: Written, isRecord: boolean): string {
  const { point, value } = version;
  const start = `"time":${toJson(timeOf(version))},"revision":${point.revision}`;
  if (value === null) return `{${start},"deleted":true}`;
  return isRecord
    ? `{${start},"record":${recordText(plainValues.decode(value))}}`
    : `{${start},"value":${toJson(jsonBytes.decode(value))}}`;
}

function timeOf({ point: { time }, isFromBase }: Written): string | null {
  return isFromBase || time === null ? null : new Date(time).toISOString();
}
