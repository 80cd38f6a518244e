/**
 * Injects faults into clusters of real processes, and checks that the history of the
 * clients is linearizable, that the traces of the nodes follow Raft, and that the cluster recovers.
 *
 * `RXRAFT_CHAOS_SECONDS`: the time of all rounds. Default 600.
 * `RXRAFT_SEED`: the order of the faults, but not their exact times.
 *
 * The clusters are key-value stores, replicas and an app. Under load, the suite kills and freezes
 * nodes, fills and stalls their disks, fails syncs, cuts and delays links, and changes members. It
 * also checks the guarantees of watches, recipes and apps.
 *
 * The model that checks the traces (../../trace/model.ts) shares no code with the product. If Go is
 * installed, porcupine (https://github.com/anishathalye/porcupine) also judges the operations on
 * keys. The checkers have their own tests: they get histories with known faults, and must report
 * each.
 */
import { expect, it } from 'vitest';
import { appWorkload } from './app/workload.js';
import { campaign } from './campaign.js';
import { fileFaults } from './file-faults.js';
import { keyValueWorkload } from './key-value-workload.js';
import { replicaWorkload } from './replicas/workload.js';
import { timeoutMs, roundsOf } from './rounds.js';
import { shareOf } from '../../search.js';

const kinds = [
  { nodes: 3, changes: false },
  { nodes: 5, changes: true },
  { nodes: 5, changes: false },
  { nodes: 3, changes: true },
];

/** A short round with all faults would reach few of these. */
const ofFiles = { ...appWorkload, name: 'an app with failing files', nodeFaults: fileFaults };

const rounds = [
  ...roundsOf(kinds, 4 / 7).map((round) => ({ ...round, workload: keyValueWorkload })),
  ...roundsOf(kinds.slice(0, 2), 1 / 7).map((round) => ({ ...round, workload: replicaWorkload })),
  ...roundsOf(kinds.slice(0, 1), 1 / 7).map((round) => ({ ...round, workload: appWorkload })),
  ...roundsOf(kinds.slice(0, 1), 1 / 7).map((round) => ({ ...round, workload: ofFiles })),
];

it.each(shareOf(rounds))(
  '$workload.name, $nodes nodes, changes: $changes, seed $seed: linearizable, and recovers',
  { timeout: timeoutMs },
  async ({ repeated, ...round }) => {
    console.log(`to repeat: ${repeated}`);
    const report = (text: string): void => console.log(text);
    expect(await campaign({ ...round, report })).toEqual([]);
  },
);
