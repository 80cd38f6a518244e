/** The simulated deployments of a store. A scenario and a seed determine the run. */
import { merge } from 'rxjs';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import type { Store } from '../../data/key-value/bank.js';
import { Bank } from '../../data/key-value/bank.js';
import { clockWorkload } from './clock-workload.js';
import type { Cluster } from './cluster.js';
import { useDocuments } from './documents.js';
import { ExpiringKeys } from './expiring-keys.js';
import { clusterFaults, fileFaults, historyFaults } from './file-faults.js';
import type { Plan, User, Workload } from './workload.js';
import { simulateWorkload, workloadFaults } from './workload.js';

const plans = {
  'faults of machines': { faults: workloadFaults },
  'faults of the file': { faults: { ...fileFaults, ...clusterFaults }, nodes: 3 },
  'faults of the only file': { faults: fileFaults, nodes: 1, hasArchive: true },
  'other histories': { faults: historyFaults, nodes: 3 },
  'jumping clocks': { faults: workloadFaults, nodes: 3, hasArchive: true },
} satisfies Record<string, Plan<Workload>>;

export type StoreScenario = keyof typeof plans;

export const storeScenarios = Object.keys(plans) as StoreScenario[];

/** Resolves with the digest of the run. Rejects with the violation, and the events before it. */
export function simulateStore(
  scenario: StoreScenario,
  seed: number,
  hasArchive = false,
): Promise<string> {
  const plan = { hasArchive, ...plans[scenario] };
  const workloadOf = scenario === 'jumping clocks' ? clockWorkload : storeWorkload;
  return simulateWorkload(workloadOf, seed, storeScenarios.indexOf(scenario), plan);
}

function storeWorkload(
  cluster: Cluster,
  bank = new Bank(cluster.random, cluster.hold.bind(cluster)),
  expiring = new ExpiringKeys(cluster.random, cluster.hold.bind(cluster)),
): Workload {
  const userOf = (store: Store): User => {
    const copy = new Map<string, string>();
    const hold = cluster.hold.bind(cluster);
    const documents$ = useDocuments(store, cluster.random, hold, () => bank.isOpen);
    return {
      load$: merge(bank.use(store, copy), expiring.use(store), documents$),
      isSettled: async () => (await expiring.count(store)) === 0 && bank.equals(store, copy),
    };
  };
  return {
    get writes() {
      return bank.counts.transfers;
    },
    startNode: (options) => {
      const node = keyValueNode(options);
      return { node, ...userOf(node) };
    },
    connect: (addresses) => userOf(keyValueClient(addresses, { webSocket: WebSocket })),
    quiesce: () => void (bank.isOpen = expiring.isOpen = false),
    branch: () => storeWorkload(cluster, bank.branch(), expiring.branch()),
  };
}
