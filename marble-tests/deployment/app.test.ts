/** An app and its pages in a simulated deployment. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { shuffleDuties } from '../replica/shuffled-duties.js';
import { appScenarios, simulateSeats } from './app-scenarios.js';
import { Cluster } from './cluster.js';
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

// This seed interrupts five attempts of one task. A change of the timing may need another one.
it('sends a mail whose task pauses after five lost leaders', async () => {
  const note = vi.spyOn(Cluster.prototype, 'note');
  onTestFinished(() => note.mockRestore());
  await simulateSeats('faults of the only file', 778397710);
  const lines = note.mock.calls.flat();
  expect(lines).toContainEqual(expect.stringMatching(/task mail .*leader was lost/));
});

describe.each(inCampaign(...seeds))('an app with seed %i', (seed) => {
  it('does the same with its duties in any order', async () => {
    const shuffled = shuffleDuties(seed);
    await simulateSeats(appScenarios[seed % appScenarios.length] as never, seed);
    expect(shuffled).toHaveBeenCalled();
  });
});
