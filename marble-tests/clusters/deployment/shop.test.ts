/** Triggers, the turns of tasks, and the outcomes of a server's commands in a deployment. */
import { describe, expect, it, vi } from 'vitest';
import { inCampaign, seeds } from '../../search.js';
import { shopScenarios, simulateShop } from './shop-scenarios.js';

vi.mock('../../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

const groups = [
  'leaders',
  ...inCampaign(...(['machines', 'clocks', 'networks and snapshots', 'files'] as const)),
] as const;

describe.each(seeds)('a shop with seed %i', (seed) => {
  describe.each(shopScenarios)('and %s', (scenario) => {
    it.each(groups)('has totals that equal a scan, under faults of %s', async (group) => {
      await expect(simulateShop(scenario, seed, group)).resolves.toBeTypeOf('string');
    });
  });
});

// An HTTP request must not compute the node's status: its reads from disk starve the elections.
it.each(inCampaign(170028359))('elects a leader while operators keep asking', async (seed) => {
  const run = simulateShop('rolling deploys and rollbacks', seed, 'files');
  await expect(run).resolves.toBeTypeOf('string');
});
