/**
 * Compares the latency of writes during snapshots of a small state and of larger ones. A large
 * snapshot takes longer than a round, so each cluster is suspended while another one is measured.
 * The result depends mostly on the disk: deleting a large file can delay all synced writes.
 */
import { setTimeout } from 'node:timers/promises';
import type { RaftContender } from '../cluster/contender.js';
import { inFolder } from '../cluster/part.js';
import { rxraftCluster } from '../cluster/rxraft.js';
import type { Part } from '../part.js';
import { alternate } from '../rounds.js';
import { rowOf } from '../row.js';
import type { State } from './states.js';
import { describeState, fill, flagsOf, parseState, write } from './states.js';

/** Time for an election after the nodes resume. */
const electionMs = 1000;

export const snapshotsPart: Part = {
  name: 'snapshots',
  about: 'p99 while snapshots are taken, with a large state beside a small one',
  run: ({ effort, progress, states: chosen }) =>
    inFolder(async (folder) => {
      const defaults = ['10000x1000', effort.share < 1 ? '20000x1000' : '2000000x1000'];
      const states = (chosen ?? defaults).map(parseState);
      if (states.length < 2) throw new Error('--states: give a small state, and then larger ones');
      const counts = states.map(() => 0);
      const names = states.map(describeState);
      const clusters: RaftContender[] = [];
      const contenders: (() => Promise<number>)[] = [];
      try {
        for (const [at, state] of states.entries()) {
          progress(`writing ${describeState(state)}`);
          const cluster = await rxraftCluster(folder, `${at}`, { flagsOf });
          clusters.push(cluster);
          await fill(cluster, state);
          void takeSnapshots(cluster, () => (counts[at] = (counts[at] ?? 0) + 1));
          signal(cluster, 'SIGSTOP');
          contenders.push(() => p99Of(cluster, state, 4 * effort.share));
        }
        const [values = [], ...others] = await alternate(contenders, effort, (round) =>
          progress(`round ${round} of ${effort.rounds}`),
        );
        const baseline = { name: names[0] ?? '', values };
        const heading = { part: 'snapshots', unit: 'ms' } as const;
        return others.map((each, at) => {
          const more = {
            snapshots: counts[at + 1] ?? 0,
            'snapshots of the baseline': counts[0] ?? 0,
          };
          return rowOf({ ...heading, case: names[at + 1] ?? '', more }, each, baseline);
        });
      } finally {
        for (const cluster of clusters) cluster.stop();
      }
    }),
};

/** Takes one snapshot after the other, until a node ends. */
async function takeSnapshots(
  { snapshot, processes }: RaftContender,
  onTaken: () => void,
): Promise<void> {
  if (snapshot === null) return;
  const ended = new AbortController();
  const abort = (): void => ended.abort();
  Promise.race(processes.map((each) => each.ended)).then(abort, abort);
  // The connection may time out while the nodes are suspended.
  while (!ended.signal.aborted) await snapshot().then(onTaken, () => setTimeout(10));
}

async function p99Of(cluster: RaftContender, state: State, seconds: number): Promise<number> {
  signal(cluster, 'SIGCONT');
  await setTimeout(electionMs);
  // Retry once: a late election can fail the first attempt.
  const { p99Ms } = await write(cluster, state, seconds).catch(() =>
    write(cluster, state, seconds),
  );
  signal(cluster, 'SIGSTOP');
  return p99Ms;
}

function signal({ processes }: RaftContender, name: NodeJS.Signals): void {
  for (const { pid } of processes) process.kill(pid, name);
}
