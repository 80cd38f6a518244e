/** The options with which `import` reads plain rows. Each names columns as the file does. */
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';
import { UsageError } from '../shell/input.js';
import { offsetMsOf } from './scalars.js';
import { isNamedZone } from './zones.js';

export const columnTypes =
  'text number bigint boolean date epoch-s epoch-ms ms iso bytes json'.split(' ');

const dateOrders = ['day-first', 'month-first', 'year-first'] as const;

type Pairs = ReadonlyMap<string, string>;

export interface RowFlags {
  readonly key: string;
  readonly types?: Pairs;
  readonly rename?: Pairs;
  readonly ignore?: readonly string[];
  readonly zone?: string;
  readonly decimal?: '.' | ',';
  readonly dates?: (typeof dateOrders)[number];
  /** The first of the 100 years that a year of two digits can mean. */
  readonly yearsFrom?: number;
  readonly spaces?: 'trim' | 'keep';
  readonly null?: string;
  readonly encoding?: string;
  readonly keepSums?: true;
  readonly allowAbsent?: true;
  /** `import` has this option for an export, too. */
  readonly keepUnknown?: true;
}

const needKey = [
  ...['types', 'rename', 'ignore', 'zone', 'decimal', 'dates', 'spaces', 'null', 'encoding'],
  ...['yearsFrom', 'keepSums', 'allowAbsent'],
];

export function addRowFlags(command: Command): Command {
  return command
    .option('--key <column>', 'of an app: read plain rows, with their keys in this column')
    .option('--types <column=type,…>', columnTypes.join(', '), typesOf)
    .option('--rename <column=field,…>', 'store columns under other names', pairsOf)
    .option('--ignore <columns>', 'leave these columns out', namesOf)
    .option('--zone <zone>', 'of times without one: UTC, Europe/Berlin, +01:00', zoneOf)
    .addOption(new Option('--decimal <mark>', 'of numbers in CSV').choices(['.', ',']))
    .addOption(new Option('--dates <order>', 'of 04/03/2030').choices(dateOrders))
    .option('--years-from <year>', 'of 31-Jan-26: 1950 means 1950 to 2049', yearOf)
    .addOption(new Option('--spaces <action>', 'around CSV cells').choices(['trim', 'keep']))
    .option('--null <text>', `the text for no value; '""' if each text has quotes`)
    .option('--encoding <name>', 'if not Unicode, such as windows-1252', encodingOf)
    .option('--keep-sums', 'store rows that look like totals or footers')
    .option('--allow-absent', 'let options name columns that the file lacks');
}

/** Undefined: the file is an export. Throws a UsageError. */
export function rowFlagsOf(flags: Partial<RowFlags>): RowFlags | undefined {
  if (flags.key !== undefined) return { ...flags, key: flags.key };
  const name = needKey.find((each) => each in flags);
  if (name === undefined) return undefined;
  const flag = name.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`);
  throw new UsageError(`--${flag} is for plain rows: also give --key`);
}

function namesOf(text: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, ...text.split(',').map((name) => name.trim())];
}

export function pairsOf(text: string, earlier: Pairs = new Map()): Pairs {
  const pairs = new Map(earlier);
  for (const pair of namesOf(text)) {
    const [, name, value] = /^(.+?)\s*=\s*([^=]+)$/.exec(pair) ?? [];
    if (!name || !value || pairs.has(name)) {
      throw new InvalidArgumentError('Give each name once, as in a=x,b=y.');
    }
    pairs.set(name, value);
  }
  return pairs;
}

function typesOf(text: string, earlier?: Pairs): Pairs {
  const pairs = pairsOf(text, earlier);
  if ([...pairs.values()].every((type) => columnTypes.includes(type))) return pairs;
  throw new InvalidArgumentError(`The types are ${columnTypes.join(', ')}.`);
}

function zoneOf(text: string): string {
  if (isNamedZone(text) || !Number.isNaN(offsetMsOf(text))) return text;
  throw new InvalidArgumentError(
    'Give UTC, a zone such as Europe/Berlin, or a fixed offset such as +01:00.',
  );
}

function yearOf(text: string): number {
  if (/^[12]\d{3}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a year of four digits, such as 1950.');
}

function encodingOf(text: string): string {
  try {
    return new TextDecoder(text).encoding;
  } catch {
    throw new InvalidArgumentError('Give a name such as windows-1252, latin2 or shift_jis.');
  }
}
