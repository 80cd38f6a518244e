/**
 * A campaign starts a cluster of real processes with clients, injects faults for some time, and
 * then waits for the cluster to recover. Afterwards it checks the history of the clients for
 * linearizability, and the traces of the nodes against a model of the paper.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { replaySteps } from '../../trace/replay.js';
import { Violation } from '../../trace/rules.js';
import { linesOfFile } from '../../trace/trace-lines.js';
import type { Workload } from './workload.js';
import { ChaosCluster } from './chaos-cluster.js';
import { checkLinearizability } from './check-linearizability.js';
import { HistoryFile } from './history-file.js';
import { Nemesis } from './nemesis.js';
import { waitForLeader } from './wait-for-leader.js';

export interface CampaignOptions {
  readonly workload: Workload;
  readonly nodes: number;
  readonly seconds: number;
  readonly seed: number;
  /** Whether nodes are added and removed. */
  readonly changes: boolean;
  readonly report: (text: string) => void;
}

const progressMs = 10_000;

/** All nodes start their processes first, on a busy machine. */
const firstLeaderMs = 180_000;

/** Returns the violations, and then the last lines of the logs. `report` receives the progress. */
export async function campaign(options: CampaignOptions): Promise<readonly string[]> {
  const { workload, nodes, seed, report } = options;
  const isMixed = workload.hasRecords === true;
  const cluster = await ChaosCluster.open(nodes, seed, workload.program, isMixed);
  let keepsFolder = true;
  try {
    await cluster.expect('a leader', async () => cluster.leader !== null, firstLeaderMs);
    if (!cluster.isBroken) await campaignOn(cluster, options);
    keepsFolder = cluster.violations.length > 0;
    return keepsFolder ? [...cluster.violations, ...cluster.lastLines] : cluster.violations;
  } finally {
    await cluster.close(keepsFolder);
    if (keepsFolder) report(`The logs are in ${cluster.folder}`);
  }
}

async function campaignOn(cluster: ChaosCluster, options: CampaignOptions): Promise<void> {
  const { workload, nodes, changes, seconds, seed, report } = options;
  const history = new HistoryFile(join(cluster.folder, 'history.jsonl'));
  const running = await workload.start(cluster, seed, history);
  const nemesis = new Nemesis(cluster, seed, workload.faults(changes), workload.nodeFaults);
  const progress = new Progress(options, cluster, history, nemesis);
  const ticks = setInterval(() => report(progress.line), progressMs);
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end && cluster.violations.length === 0) await sleep(200);
  clearInterval(ticks);
  await Promise.all([nemesis.stop(), running.ease?.()]);
  report(progress.line);
  const { longestWithoutWriteMs } = history;
  if (cluster.isBroken) {
    await Promise.all([running.abort(), ...cluster.members.map((member) => member.crash())]);
  } else {
    cluster.log('all faults are undone');
    await cluster.undoFaults();
    await waitForLeader(cluster, () => workload.statuses(cluster));
    await running.finish();
    for (const member of cluster.members) await member.stop();
  }
  history.flush();
  const { violations, summary } = await checkLinearizability(history);
  for (const text of violations) cluster.reportViolation(text);
  const lines = [
    `operations: ${formatCounts(Object.entries(history.outcomes))}`,
    summary,
    ...running.check(),
    `longest time without a successful write: ${Math.round(longestWithoutWriteMs)} ms`,
    `traces: ${await replayTraces(cluster)}`,
    `elections won: ${cluster.leaders.size}, up to term ${cluster.term}`,
    `snapshots sent: ${cluster.snapshotsSent}, with one every ${cluster.snapshotEvery} entries`,
    cluster.isMixed ? `files rebuilt: ${cluster.rebuilds}` : 'all nodes are in memory',
    `faults: ${formatCounts(nemesis.counts)}`,
  ];
  const title = `${workload.name}, ${nodes} nodes, ${seconds} s, seed ${seed}`;
  report([`${title}: ${cluster.violations.length} violations`, ...lines].join('\n  '));
}

/** Checks the traces of all nodes, and returns their size as text. */
async function replayTraces(cluster: ChaosCluster): Promise<string> {
  const begin = performance.now();
  const { traces } = cluster;
  const bytes = traces.reduce((sum, path) => sum + statSync(path).size, 0);
  let lines = 0;
  try {
    const steps = replaySteps(traces.map(linesOfFile));
    for (let step = steps.next(); ; step = steps.next()) {
      lines = step.done === true ? step.value.lines : step.value;
      if (step.done === true) break;
      await turn();
    }
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    cluster.reportViolation(`the traces are not Raft: ${error.message}`);
  }
  const ms = Math.round(performance.now() - begin);
  return `${lines} lines, ${Math.round(bytes / 1e6)} MB, replayed in ${ms} ms`;
}

class Progress {
  private readonly begin = performance.now();

  constructor(
    private readonly options: CampaignOptions,
    private readonly cluster: ChaosCluster,
    private readonly history: HistoryFile,
    private readonly nemesis: Nemesis,
  ) {}

  get line(): string {
    const { cluster, history, nemesis, options } = this;
    const seconds = Math.round((performance.now() - this.begin) / 1000);
    const context = [...nemesis.counts.values()].reduce((sum, count) => sum + count, 0);
    return [
      `${seconds} of ${options.seconds} s, ${options.nodes} nodes`,
      `operations (${formatCounts(Object.entries(history.outcomes))})`,
      `${context} faults${[...nemesis.current].map((name) => `, now ${name}`).join('')}`,
      `${cluster.leader} leads in term ${cluster.term}, after ${cluster.leaders.size} elections`,
    ].join('; ');
  }
}

export function formatCounts(counts: Iterable<readonly [string, number]>): string {
  return [...counts].map(([name, count]) => `${name} ${count}`).join(', ');
}
