/** `keyValueNode` and `keyValueClient` in a simulated deployment. */
import { describe, expect, it, vi } from 'vitest';
import { shuffleDuties } from '../../node/replica/shuffled-duties.js';
import { isCampaign, seeds } from '../../search.js';
import { simulateStore, storeScenarios } from './store-scenarios.js';

vi.mock('../../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

describe.each(seeds)('a store with seed %i', (seed) => {
  // Some scenarios always have one.
  const hasArchive = isCampaign && seed % 2 === 1;

  it.each(storeScenarios)('keeps sums, watches and deadlines: %s', async (scenario) => {
    await expect(simulateStore(scenario, seed, hasArchive)).resolves.toBeTypeOf('string');
  });

  it('takes the same steps in each run', async () => {
    const run = () => simulateStore('faults of the only file', seed);
    expect(await run()).toBe(await run());
  });

  it('does the same with its duties in any order', async () => {
    const shuffled = shuffleDuties(seed);
    await simulateStore('faults of machines', seed);
    expect(shuffled).toHaveBeenCalled();
  });
});
