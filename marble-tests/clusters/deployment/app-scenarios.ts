/** The simulated deployments of an app. A scenario and a seed determine the run. */
import { codeFaults, migrationFaults } from './app-code-faults.js';
import { boardFaults, deployFaults, networkFaults } from './app-faults.js';
import { AppWorkload } from './app-workload.js';
import type { Cluster } from './cluster.js';
import { changeIndex, clusterFaults, fileFaults } from './file-faults.js';
import type { Plan } from './workload.js';
import { simulateWorkload, workloadFaults } from './workload.js';

const plans = {
  'faults of machines': { faults: workloadFaults },
  'bad clocks and networks': { faults: networkFaults, hasArchive: true },
  deploys: {
    faults: { ...deployFaults, 'overlapping faults': workloadFaults['overlapping faults'] },
  },
  'bad code on one node': { faults: codeFaults, nodes: 1 },
  'bad code on three nodes': { faults: codeFaults, nodes: 3 },
  'bad code on five nodes': { faults: codeFaults, nodes: 5 },
  'a busy board': {
    faults: { ...boardFaults, 'overlapping faults': workloadFaults['overlapping faults'] },
    nodes: 3,
  },
  'faults of the file': {
    faults: {
      ...fileFaults,
      'a new index': changeIndex,
      ...clusterFaults,
    },
    nodes: 3,
  },
  'faults of the only file': { faults: { ...fileFaults, 'a new index': changeIndex }, nodes: 1 },
  'lost leaders during a migration': { faults: migrationFaults, nodes: 3 },
} satisfies Record<string, Plan<AppWorkload>>;

export type AppScenario = keyof typeof plans;

export const appScenarios = Object.keys(plans) as AppScenario[];

/** Resolves with the digest of the run. Rejects with the violation, and the events before it. */
export function simulateSeats(
  scenario: AppScenario,
  seed: number,
  hasArchive = false,
): Promise<string> {
  const run = appScenarios.indexOf(scenario);
  const workloadOf = (cluster: Cluster): AppWorkload => {
    const workload = new AppWorkload(cluster);
    workload.board.isBusy = scenario === 'a busy board';
    return workload;
  };
  const plan = { hasArchive, ...plans[scenario] };
  return simulateWorkload(workloadOf, seed, run, plan);
}
