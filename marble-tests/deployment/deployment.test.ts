/**
 * `npm run test:deployment`. `RXRAFT_SEEDS`: a seed, or a range such as `1-100`. Default 1.
 */
import { describe, expect, it } from 'vitest';
import { faults, simulateDeployment } from './scenarios.js';

const [first = 1, last = first] = process.env['RXRAFT_SEEDS']?.split('-').map(Number) ?? [];
const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);

describe.each(seeds)('a deployment with seed %i', (seed) => {
  it.each([...faults, 'mixed'] as const)('survives %s', async (fault) => {
    await simulateDeployment(fault, seed);
  });

  it('recognizes an old disk after the nodes have moved', async () => {
    await simulateDeployment(['a rolling move', 'an old disk'], seed);
  });

  it('takes the same steps in each run', async () => {
    const run = () => simulateDeployment('a move of all nodes', seed);
    expect(await run()).toBe(await run());
  });
});
