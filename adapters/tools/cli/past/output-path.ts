/** Checks where an export of past data goes. */
import { readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { isStandardOutput } from '../../../node/server/internal.js';
import { UsageError } from '../shell/input.js';

/** As in Linux. */
const maxLinks = 40;

/** Whether the only argument of an export is written as a file, and so is no misspelt table. */
export function isFileName(word: string): boolean {
  return word === '-' || /[/\\].|\.(jsonl|ndjson|json)$/.test(word);
}

/** Rejects with a UsageError if writing the file would change the source. */
export async function requireOutside(file: string, from: string | undefined): Promise<void> {
  if (from === undefined || isStandardOutput(file)) return;
  if (!join(await targetOf(file), sep).startsWith(join(await targetOf(from), sep))) return;
  throw new UsageError(`writing ${file} would change ${from}: choose a file outside of it`);
}

/** Unlike `realpath`, it also follows a link to a missing file. */
async function targetOf(path: string, links = 0): Promise<string> {
  const real = await realpath(path).catch(() => null);
  if (real !== null) return real;
  const folder = await realpath(dirname(path)).catch(() => resolve(dirname(path)));
  const link = links < maxLinks ? await readlink(path).catch(() => null) : null;
  return link === null ? join(folder, basename(path)) : targetOf(resolve(folder, link), links + 1);
}
