/** An app and its pages in a simulated deployment. */
import { describe, expect, it, vi } from 'vitest';
import { shuffleDuties } from '../replica/shuffled-duties.js';
import { appScenarios, simulateSeats } from './app-scenarios.js';
import { inCampaign, isCampaign, seeds } from '../search.js';

vi.mock('../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

/** The gate runs bad code only on three nodes. */
const scenarios = appScenarios.filter((name) => isCampaign || !/on (one|five) node/.test(name));

describe.each(seeds)('an app with seed %i', (seed) => {
  // Some scenarios always have one.
  const hasArchive = isCampaign && seed % 2 === 1;

  it.each(scenarios)('keeps commands, timers, tasks and queries right: %s', async (scenario) => {
    await expect(simulateSeats(scenario, seed, hasArchive)).resolves.toBeTypeOf('string');
  });
});

describe.each(inCampaign(...seeds))('an app with seed %i', (seed) => {
  it('does the same with its duties in any order', async () => {
    const shuffled = shuffleDuties(seed);
    await simulateSeats(appScenarios[seed % appScenarios.length] as never, seed);
    expect(shuffled).toHaveBeenCalled();
  });
});
