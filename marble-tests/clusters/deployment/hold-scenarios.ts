/** An operator holds and resumes an app all the time, while each fault of a group occurs. */
import { HoldWorkload } from './hold-workload.js';
import { faultGroups } from './shop-scenarios.js';
import type { WorkloadCluster } from './workload.js';
import { simulateWorkload } from './workload.js';

export type FaultGroup = keyof typeof faultGroups;

/** A run goes on until each of these has occurred. */
const wanted = [
  'a repeated pay',
  'a repeated mail',
  'a cancelled remind',
  'a cancelled refund',
  'a held failover',
];

async function finish(cluster: WorkloadCluster<HoldWorkload>): Promise<void> {
  const { run, model } = cluster.workload;
  const missing = (): string => wanted.filter((what) => !run.seen.has(what)).join(', ');
  for (let round = 0; missing() !== ''; round += 1) {
    cluster.hold(round < 40, `this has not occurred: ${missing()}`);
    await cluster.wait(2000);
    if (!missing().includes('failover')) continue;
    await cluster.until('the app is on hold', () => model.holder !== null);
    await cluster.down(await cluster.elected());
    await cluster.recover();
  }
}

/** Resolves with the digest of the run. Rejects with the violation, and the events before it. */
export function simulateHolds(group: FaultGroup, seed: number): Promise<string> {
  const run = Object.keys(faultGroups).indexOf(group);
  const plan = { faults: faultGroups[group], nodes: 3, finish };
  return simulateWorkload((cluster) => new HoldWorkload(cluster), seed, run, plan);
}
