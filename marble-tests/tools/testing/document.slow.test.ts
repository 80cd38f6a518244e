/** Runs the tests in docs/guides/testing.md and that of `labMatchers`. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { Snippets } from '../../snippets.js';

const page = new Snippets('docs/guides/testing.md', 'testing');
const matchers = readFileSync(
  new URL('../../../adapters/tools/lab/matchers.ts', import.meta.url),
  'utf8',
);
const [, labExample = ''] = /```ts\n([^]*?)```/.exec(matchers.replace(/^ \* ?/gm, '')) ?? [];

afterAll(() => page.remove());

it('has three programs', () => {
  expect(page.programs).toHaveLength(3);
});

describe.each([...page.programs, labExample].map((text, at) => ({ at, text })))(
  'program $at',
  async ({ at, text }) => {
    // Suites and diagrams throw where something is wrong; vitest requires an assertion.
    beforeEach(() => expect(text).not.toBe(''));
    await page.start(text, `program-${at}`);
  },
);
