/** An app and its pages in a simulated deployment. */
import { describe, expect, it } from 'vitest';
import { simulateSeats } from './app-workload.js';
import { seeds } from './seeds.js';

describe.each(seeds)('an app with seed %i', (seed) => {
  it.each([0, 1, 2])('keeps commands, timers, tasks and queries right, run %i', async (run) => {
    await expect(simulateSeats(seed, run)).resolves.toBeTypeOf('string');
  });
});
