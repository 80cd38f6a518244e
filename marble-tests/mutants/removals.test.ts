/** `npm run test:mutants -- removals`: each diagram of the paper fails if its rule is removed. */
import { availableParallelism } from 'node:os';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { shareOf } from '../search.js';
import { removals } from './removals.js';
import { Workshop } from './workshop.js';

vi.setConfig({ maxConcurrency: availableParallelism() });

/** Copying all sources would take longer than the test. */
const sources = [
  'lib',
  'adapters/tools/testing/alphabet.ts',
  'marble-tests/marbles.ts',
  'marble-tests/lib/alphabet.ts',
  'marble-tests/paper',
];

/** The first file runs whole nodes. */
const withAdapters = [...sources, 'adapters'];

const workshop = new Workshop();
afterAll(() => workshop.close());

const named = shareOf(removals).map((removal) => [removal.name, removal] as const);

describe.concurrent('fails without its rule', () => {
  it.each(named)('%s', async (_, removal) => {
    const needed = removal.test.file.startsWith('paper/0-') ? withAdapters : sources;
    const failures = await workshop.failures(removal, removal.test, needed);
    // The diagram must differ in its actions. An error of the setup or the stream does not count.
    expect(failures).toEqual([expect.stringMatching(/^AssertionError: .* to strictly equal /s)]);
    expect(failures[0]).not.toContain("kind: 'E'");
  });
});
