/**
 * Programs that replicate a reducer, with recipes and observers. Equal versions have equal states.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Random } from '../../../../adapters/tools/testing/simulation/faults.js';
import { formatCounts } from '../campaign.js';
import type { ChaosCluster } from '../chaos-cluster.js';
import type { HistoryFile } from '../history-file.js';
import type { RunningWorkload, Workload } from '../workload.js';
import { StateHistory } from './state-history.js';
import { ReplicaClient } from './client.js';
import { memberStatuses, recoverReplicas } from './recovery.js';
import { Filler } from './filler.js';
import { deploy, replicaMemberFaults } from './member-faults.js';
import { Observers } from './observers.js';
import { checkRecipes } from './check-recipes.js';

const clientCount = 12;

export const replicaWorkload: Workload = {
  name: 'replicas',
  program: fileURLToPath(new URL('./program.mjs', import.meta.url)),
  faults: (changes) => (changes ? replicaMemberFaults : [deploy]),
  statuses: memberStatuses,
  start,
};

async function start(
  cluster: ChaosCluster,
  seed: number,
  history: HistoryFile,
): Promise<RunningWorkload> {
  const reportViolation = (text: string): void => cluster.reportViolation(text);
  const states = new StateHistory(reportViolation);
  const shared = { nodes: () => cluster.addresses, history, states, reportViolation };
  const clients = Array.from(
    { length: clientCount },
    (_, id) => new ReplicaClient(id, new Random(seed + 1000 + id), shared),
  );
  const failed = (error: unknown): void => cluster.reportViolation(String(error));
  const filler = new Filler(new Random(seed + 2000), shared, cluster.snapshotEvery >= 300);
  const work = Promise.all([...clients, filler].map((each) => each.run().catch(failed)));
  const observers = await Observers.open(cluster, states);
  const stopClients = async (): Promise<void> => {
    for (const each of [...clients, filler]) each.stop();
    await work;
  };
  return {
    finish: () =>
      recoverReplicas(cluster, shared, stopClients, (version) => observers.haveReached(version)),
    abort: stopClients,
    check: () => {
      observers.close();
      const files = cluster.folders.map((folder) => `${folder}.states`).filter(existsSync);
      for (const path of files) states.readFile(path);
      const finished = cluster.isBroken ? [] : cluster.ids;
      return [
        `versions: ${states.size}; states received by observers: ${observers.summary}`,
        `request ids: ${filler.summary}`,
        `restored from full snapshots: ${formatCounts(Object.entries(states.fullSnapshots))}`,
        `recipes: ${checkRecipes(cluster.folder, finished, reportViolation)}`,
      ];
    },
  };
}
