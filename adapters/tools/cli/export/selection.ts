/** Which records an export has, and where it goes. */
import { InvalidArgumentError } from 'commander';
import { UsageError } from '../shell/input.js';
import { isFileName } from '../past/output-path.js';
import type { SecretFlags } from './secret-tables.js';

/** A prefix of `TABLE/KEY`, or the names of tables in the order of the export. */
export type Selection = string | readonly string[];

export interface SelectionFlags extends SecretFlags {
  readonly prefix?: string;
  readonly tables?: readonly string[];
}

export const noTables = 'these are keys, not tables: use --prefix';

/** Parses `--tables`. Throws the InvalidArgumentError that commander prints. */
export function parseTables(text: string): string[] {
  const names = text.split(',').map((name) => name.replace(/\/$/, ''));
  if (names.every((name) => /^[^/]+$/.test(name))) return [...new Set(names)];
  throw new InvalidArgumentError('It must be names of tables, such as members,bookings.');
}

export function prefixesOf(selection: Selection): readonly string[] {
  return typeof selection === 'string' ? [selection] : selection.map((name) => `${name}/`);
}

/** Reads `[table] [file]`. With `--prefix` or `--tables`, a single word is a file. */
export async function selectionOf(
  [first, second]: readonly [string, string | undefined],
  { prefix, tables }: SelectionFlags,
  isTable: (word: string) => Promise<boolean> | boolean,
): Promise<{ selection: Selection; file: string }> {
  if (tables !== undefined) {
    if (second === undefined && isFileName(first)) return { selection: tables, file: first };
    throw new UsageError('name all tables in --tables, with commas, and write a file as ./NAME');
  }
  const hasTable =
    second !== undefined || first.endsWith('/') || (prefix === undefined && (await isTable(first)));
  if (!hasTable) return { selection: prefix ?? '', file: first };
  if (prefix === undefined) return { selection: first.replace(/\/?$/, '/'), file: second ?? '-' };
  throw new UsageError('give a table or --prefix TABLE/KEY, and write a file as ./NAME');
}
