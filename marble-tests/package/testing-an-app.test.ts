/** Compiles the files of docs/guides/testing-an-app.md, and runs its tests on the guides' apps. */
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import type { App } from '../../adapters/data/app/index.js';
import { AppCluster } from '../../adapters/tools/index.js';
import { errorsOf, Snippets } from '../snippets.js';

const guide = new Snippets('docs/guides/testing-an-app.md', 'testing-an-app');
const others = new Snippets(
  ['app-data', 'background-work', 'login'].map((page) => `docs/guides/${page}.md`),
  'testing-an-app',
);
const nameOf = (code: string): string => /^\/\/ (\S+)\.ts/.exec(code)?.[1] ?? '';
const writeApp = (name: string): string =>
  guide.write(others.programs.find((code) => nameOf(code) === name) ?? '', name);

for (const name of ['seats', 'billing', 'plans']) writeApp(name);
guide.write('export declare function chargeCard(...all: unknown[]): Promise<void>;', 'your-code');
const tests = guide.programs.map((code) => guide.write(code, nameOf(code)));

afterAll(() => guide.remove());

it('compiles', () => {
  expect(tests).toHaveLength(4);
  expect(errorsOf(tests)).toEqual([]);
});

describe('its own tests', async () => {
  for (const file of tests) await import(/* @vite-ignore */ file);
});

it('opens five reports a week, from the date in the option now', async () => {
  const { reports } = (await import(/* @vite-ignore */ writeApp('reports'))) as { reports: App };
  const cluster = new AppCluster(reports, { now: () => Date.parse('2027-03-25') });
  onTestFinished(() => cluster.stop());
  await cluster.advance(7 * 86_400_000);
  expect(await cluster.node('a').read((db) => db.reports?.count())).toBe(5);
});
