/** The simulated deployments of an app. A scenario and a seed determine the run. */
import { codeFaults } from './app-code-faults.js';
import { deployFaults, networkFaults } from './app-faults.js';
import { AppWorkload } from './app-workload.js';
import type { Plan } from './workload.js';
import { simulateWorkload, workloadFaults } from './workload.js';

const plans = {
  'faults of machines': { faults: workloadFaults },
  'bad clocks and networks': { faults: networkFaults },
  deploys: {
    faults: { ...deployFaults, 'overlapping faults': workloadFaults['overlapping faults'] },
  },
  'bad code on one node': { faults: codeFaults, nodes: 1 },
  'bad code on three nodes': { faults: codeFaults, nodes: 3 },
  'bad code on five nodes': { faults: codeFaults, nodes: 5 },
} satisfies Record<string, Plan<AppWorkload>>;

export type AppScenario = keyof typeof plans;

export const appScenarios = Object.keys(plans) as AppScenario[];

/** Resolves with the digest of the run. Rejects with the violation, and the events before it. */
export function simulateSeats(scenario: AppScenario, seed: number): Promise<string> {
  const run = appScenarios.indexOf(scenario);
  return simulateWorkload((cluster) => new AppWorkload(cluster), seed, run, plans[scenario]);
}
