/** docs/reference/errors.md names each error that a user can get. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { adminCodes } from '../adapters/data/app/admin/errors.js';
import { codes } from '../adapters/data/app/wire/errors.js';
import * as errors from '../adapters/errors.js';

const read = (file: string): string => readFileSync(new URL(`../${file}`, import.meta.url), 'utf8');
const page = read('docs/reference/errors.md');
const { exports } = JSON.parse(read('package.json')) as {
  exports: Record<string, { types: string }>;
};

const errorClassesOf = (module: object): string[] =>
  Object.entries(module)
    .filter(([, value]) => Object.prototype.isPrototypeOf.call(Error, value as object))
    .map(([name]) => name);
const missing = (names: readonly string[]): string[] =>
  names.filter((name) => !page.includes(`\`${name}\``));

it('names each class of adapters/errors.ts, except the one that clients catch themselves', () => {
  expect(errorClassesOf(errors)).toContain('OutcomeUnknown');
  expect(missing(errorClassesOf(errors))).toEqual(['ConnectionLost']);
});

// The imports for frameworks load slowly, and export only the errors of `rxraft/app`.
const skipped = /\.json|react|angular|better-auth/;

it.each(Object.entries(exports).filter(([path]) => !skipped.test(path)))(
  'names each error class that %s exports',
  async (_, { types }) => {
    const source = types.replace(/^\.\/dist\/(.*)\.d\.ts$/, '../$1.ts');
    const module = (await import(/* @vite-ignore */ source)) as object;
    expect(missing(errorClassesOf(module))).toEqual([]);
  },
  60_000,
);

it('has a row for each code of an app, and for no other code', () => {
  const rows = [...page.matchAll(/^\| `(rxraft\/[\w-]+)` \|/gm)].map(([, code]) => code);
  expect(new Set(rows)).toEqual(new Set(Object.values({ ...codes, ...adminCodes })));
});
