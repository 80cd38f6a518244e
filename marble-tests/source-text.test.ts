/** Rules for the text of the source code. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('../', import.meta.url));

const sources = ['lib', 'adapters', 'marble-tests', 'bench'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => join(folder, name)),
);

// Concatenated, so that this file does not match.
const unfinished = new RegExp(
  ['TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X', '@ts-' + '(ignore|nocheck)', 'eslint-' + 'disable'].join(
    '|',
  ),
);
const asleep = new RegExp(['\\.(skip|only|todo)' + '(\\(|If)', 'marbles\\(' + 'async'].join('|'));

// Prettier does not break the titles of tests.
const title = /^\s*((it|test|describe)(\.each)?\(|['"`].*['"`],$)/;
const isLong = (line: string): boolean => line.length > 100 && !title.test(line);

it('every file has no unfinished code, no skipped tests, and at most 100 columns', () => {
  const found = sources.flatMap((file) =>
    readFileSync(join(root, file), 'utf8')
      .split('\n')
      .map((line, index) => ({ line, where: `${file}:${index + 1}` }))
      .filter(({ line }) => unfinished.test(line) || asleep.test(line) || isLong(line))
      .map(({ line, where }) => `${where} ${line}`),
  );
  expect(found).toEqual([]);
});
