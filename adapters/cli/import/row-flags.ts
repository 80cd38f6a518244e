/** The options with which `import` reads plain rows. Each names columns as the file does. */
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';
import { UsageError } from '../input.js';
import { offsetMsOf } from './scalars.js';
import { columnTypes } from './values.js';

type Pairs = ReadonlyMap<string, string>;

export interface RowFlags {
  readonly key: string;
  readonly types?: Pairs;
  readonly rename?: Pairs;
  readonly ignore?: readonly string[];
  readonly zone?: string;
  readonly decimal?: '.' | ',';
  readonly null?: string;
  readonly encoding?: string;
  /** `import` has this option for an export, too. */
  readonly keepUnknown?: true;
}

const needKey = ['types', 'rename', 'ignore', 'zone', 'decimal', 'null', 'encoding'];

export function addRowFlags(command: Command): Command {
  return command
    .option('--key <column>', 'of an app: read plain rows, with their keys in this column')
    .option('--types <column=type,…>', columnTypes.join(', '), typesOf)
    .option('--rename <column=field,…>', 'store columns under other names', pairsOf)
    .option('--ignore <columns>', 'leave these columns out', namesOf)
    .option(
      '--zone <offset>',
      'the zone of times that have none: UTC, or an offset such as +01:00',
      zoneOf,
    )
    .addOption(
      new Option('--decimal <mark>', 'the decimal mark of numbers in CSV').choices(['.', ',']),
    )
    .option(
      '--null <text>',
      `the text that stands for no value in CSV; '""' if each text has quotes`,
    )
    .option(
      '--encoding <name>',
      'the encoding of a file that is not Unicode, such as windows-1252',
      encodingOf,
    );
}

/** Undefined: the file is an export. Throws a UsageError. */
export function rowFlagsOf(flags: Partial<RowFlags>): RowFlags | undefined {
  if (flags.key !== undefined) return { ...flags, key: flags.key };
  const name = needKey.find((each) => each in flags);
  if (name !== undefined) throw new UsageError(`--${name} is for plain rows: also give --key`);
  return undefined;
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
  if (!Number.isNaN(offsetMsOf(text))) return text;
  throw new InvalidArgumentError('Give UTC, or an offset such as +01:00.');
}

function encodingOf(text: string): string {
  try {
    return new TextDecoder(text).encoding;
  } catch {
    throw new InvalidArgumentError('Give a name such as windows-1252, latin2 or shift_jis.');
  }
}
