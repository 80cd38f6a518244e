/** An app and its pages in a simulated deployment. */
import { describe, expect, it, vi } from 'vitest';
import { shuffleDuties } from '../../node/replica/shuffled-duties.js';
import { inMigration } from './app-code-faults.js';
import { appScenarios, simulateSeats } from './app-scenarios.js';
import { AppWorkload } from './app-workload.js';
import type { WorkloadCluster } from './workload.js';
import { simulateWorkload } from './workload.js';
import { inCampaign, isCampaign, seeds } from '../../search.js';

vi.mock('../../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

/** The gate runs bad code only on three nodes. */
const scenarios = appScenarios.filter((name) => isCampaign || !/on (one|five) node/.test(name));

describe.each(seeds)('an app with seed %i', (seed) => {
  // Some scenarios always have one.
  const hasArchive = isCampaign && seed % 2 === 1;

  it.each(scenarios)('keeps commands, timers, tasks and queries right: %s', async (scenario) => {
    await expect(simulateSeats(scenario, seed, hasArchive)).resolves.toBeTypeOf('string');
  });
});

it.each(inCampaign(766492085))('recovers after a power loss as a store closes', async (seed) => {
  await expect(simulateSeats('faults of the file', seed, true)).resolves.toBeTypeOf('string');
});

it('sends a mail whose task pauses after five lost leaders', async () => {
  let errors: readonly string[] = [];
  const loseLeaders = async (cluster: WorkloadCluster<AppWorkload>): Promise<void> => {
    const { workload } = cluster;
    let first: string | undefined;
    workload.crashesIn = (ticket) => ticket === (first ??= ticket) && workload.runs.length < 5;
    await cluster.until('the task pauses', () => workload.errors.length > 0);
    errors = workload.errors;
  };
  const plan = { faults: { loseLeaders }, nodes: 1 };
  await simulateWorkload((cluster) => new AppWorkload(cluster), 1, 0, plan);
  expect(errors).toContainEqual(expect.stringMatching(/task mail .*leader was lost/));
});

it.each(seeds)('blames no timer if a migration crashes the only node: seed %i', async (seed) => {
  const crash = (cluster: WorkloadCluster<AppWorkload>) => inMigration(cluster, 'crashing');
  const plan = { faults: { crash }, nodes: 1 };
  const run = simulateWorkload((cluster) => new AppWorkload(cluster), seed, 0, plan);
  await expect(run).resolves.toBeTypeOf('string');
});

describe.each(inCampaign(...seeds))('an app with seed %i', (seed) => {
  it('does the same with its duties in any order', async () => {
    const shuffled = shuffleDuties(seed);
    await simulateSeats(appScenarios[seed % appScenarios.length] as never, seed);
    expect(shuffled).toHaveBeenCalled();
  });
});
