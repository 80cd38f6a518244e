/** The releases, from the table in docs/upgrading.md. */
import { readFileSync } from 'node:fs';

const page = readFileSync(new URL('../../docs/upgrading.md', import.meta.url), 'utf8');

/** The commit of each number, such as `0.3`. The version in development has none. */
export const releaseCommits: ReadonlyMap<string, string> = new Map(
  Array.from(page.matchAll(/^\| ([\d.]+) +\| ([\da-f]{7,}) /gm), ([, number = '', commit = '']) => [
    number,
    commit,
  ]),
);

/** The oldest release whose documented programs, nodes and clients work with this version. */
export const baselineNumber = '0.8';
