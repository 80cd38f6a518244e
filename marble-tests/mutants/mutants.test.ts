/**
 * `npm run test:mutants`: plants each bug of the list, and expects the simulator or the named test
 * to find it. Prints which seed or test did.
 */
import { availableParallelism } from 'node:os';
import { afterAll, describe, expect, it, vi } from 'vitest';
import type { Catch } from './hunt-process.js';
import { reasons } from './mutant.js';
import { mutants } from './mutants.js';
import { Workshop } from './workshop.js';
import { shareOf } from '../search.js';

/** The simulator must find a bug within this many seeds. */
const maxSeeds = { core: 1000, deployment: 20 };

vi.setConfig({ maxConcurrency: availableParallelism() });

const workshop = new Workshop();
/** By the simulator, or by the test that the mutant names. */
const found = new Map<string, Catch | 'test'>();

afterAll(() => {
  workshop.close();
  const lines = mutants.flatMap(({ name, failure, test, because }) => {
    const by = found.get(name);
    if (by === undefined) return [];
    const [seeds, what] =
      by === 'test'
        ? ['', `test: ${test?.title} (${because && reasons[because]})`]
        : [by.seeds, by.rule];
    return [[String(seeds).padStart(6), failure.padEnd(16), name, what].join('  ')];
  });
  process.stdout.write(`\nseeds  failure\n${lines.join('\n')}\n`);
});

const named = shareOf(mutants).map((mutant) => [mutant.name, mutant] as const);

describe.concurrent('is found', { timeout: 600_000 }, () => {
  it.each(named)('%s', async (name, mutant) => {
    const { test } = mutant;
    if (test === undefined) {
      const seeds = mutant.scenario === undefined ? maxSeeds.core : maxSeeds.deployment;
      const caught = await workshop.hunt(mutant, seeds);
      expect(caught, `survives ${seeds} seeds`).not.toBeNull();
      if (caught !== null) found.set(name, caught);
    } else {
      expect(await workshop.fails(mutant, test), `"${test.title}" passes`).toBe(true);
      found.set(name, 'test');
    }
  });
});
