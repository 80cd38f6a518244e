/**
 * A campaign starts a cluster of real processes with clients, injects faults for some time, and
 * then waits for the cluster to recover. Afterwards it checks the history of the clients for
 * linearizability, and the traces of the nodes against a model of the paper.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { until } from '../cluster/cluster.js';
import { checkHistory, describeFailure } from '../../adapters/testing/linearizability/checker.js';
import { replaySteps } from '../trace/replay.js';
import { Violation } from '../trace/rules.js';
import { linesOfFile } from '../trace/trace-lines.js';
import { Workload } from './workload.js';
import { ChaosCluster } from './chaos-cluster.js';
import { HeavyWriter } from './heavy-writer.js';
import { toCheckable, HistoryFile } from './history-file.js';
import { memberFaults } from './member-faults.js';
import { Nemesis } from './nemesis.js';
import { recover } from './recovery.js';
import { checkStaleReads } from './stale-reads.js';
import { DashboardUsers } from './dashboard-users.js';
import { Watchers } from './watchers.js';

export interface CampaignOptions {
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

/** Returns the violations. `report` receives the progress and a summary. */
export function campaign(options: CampaignOptions): Promise<readonly string[]> {
  return onCluster(options, (cluster) => campaignOn(cluster, options));
}

/**
 * Runs a campaign on a new cluster, and returns its violations. They are followed by the last lines
 * of its logs.
 */
export async function onCluster(
  { nodes, seed, report }: CampaignOptions,
  run: (cluster: ChaosCluster) => Promise<void>,
  program?: string,
): Promise<readonly string[]> {
  const cluster = await ChaosCluster.open(nodes, seed, program);
  let keepsFolder = true;
  try {
    await run(cluster);
    keepsFolder = cluster.violations.length > 0;
    return keepsFolder ? [...cluster.violations, ...cluster.lastLines] : cluster.violations;
  } finally {
    await cluster.close(keepsFolder);
    if (keepsFolder) report(`The logs are in ${cluster.folder}`);
  }
}

async function campaignOn(cluster: ChaosCluster, options: CampaignOptions): Promise<void> {
  const { seconds, seed, report } = options;
  const hasLeader = async (): Promise<boolean> =>
    cluster.violations.length > 0 || cluster.leader !== null;
  await until('a leader', hasLeader, firstLeaderMs);
  if (cluster.violations.length > 0) return;
  const history = new HistoryFile(join(cluster.folder, 'history.jsonl'));
  const dashboards = new DashboardUsers(cluster, seed, await cluster.addLinksFrom('page'));
  const workload = new Workload(cluster, seed, history, (node) => dashboards.load('client', node));
  const heavy = new HeavyWriter(cluster, seed, history);
  const watchers = new Watchers(cluster, seed);
  const nemesis = new Nemesis(cluster, seed, options.changes ? memberFaults : []);
  const progress = new Progress(options, cluster, history, nemesis);
  const ticks = setInterval(() => report(progress.line), progressMs);
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end && cluster.violations.length === 0) await sleep(200);
  clearInterval(ticks);
  await Promise.all([nemesis.stop(), heavy.stop()]);
  report(progress.line);
  const { longestWithoutWriteMs } = history;
  const watchersCurrent = async (): Promise<void> => {
    await dashboards.waitUntilCurrent();
    await watchers.waitUntilCurrent(history.operations);
  };
  if (cluster.violations.length === 0) await recover(cluster, history, workload, watchersCurrent);
  // Do not wait for the recovery of a broken cluster.
  else
    await Promise.all([
      workload.stop(),
      watchers.stop(),
      dashboards.stop(),
      ...cluster.members.map((member) => member.crash()),
    ]);
  history.flush();
  const begin = performance.now();
  const verdict = checkHistory(history.operations.map(toCheckable));
  const checkedMs = Math.round(performance.now() - begin);
  for (const failure of verdict.failures) cluster.reportViolation(describeFailure(failure));
  for (const violation of checkStaleReads(history.stale, history.operations))
    cluster.reportViolation(violation);
  const watchSummary = watchers.check(history.operations);
  const dashboardSummary = dashboards.check();
  const trace = await replayTraces(cluster);
  report(
    [
      `${options.nodes} nodes${options.changes ? ', changing members' : ''}, ${seconds} s, seed ${seed}: ${cluster.violations.length} violations`,
      `  operations: ${formatCounts(Object.entries(history.outcomes))}; checked in ${checkedMs} ms`,
      ...workload.summary.map((line) => `    ${line}`),
      `  watches: ${watchSummary}`,
      `  live page: ${dashboardSummary}`,
      `  longest time without a successful write: ${Math.round(longestWithoutWriteMs)} ms`,
      ...clusterLines(cluster, nemesis, trace),
    ].join('\n'),
  );
}

/** The part of the summary that is about the cluster. */
export function clusterLines(
  cluster: ChaosCluster,
  nemesis: Nemesis,
  trace: string,
): readonly string[] {
  return [
    `  traces: ${trace}`,
    `  elections won: ${cluster.leaders.size}, up to term ${cluster.term}`,
    `  snapshots sent: ${cluster.snapshotsSent}, with one every ${cluster.snapshotEvery} entries`,
    `  faults: ${formatCounts(nemesis.counts)}`,
  ];
}

/** Checks the traces of all nodes, and returns their size as text. */
export async function replayTraces(cluster: ChaosCluster): Promise<string> {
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

export class Progress {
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
      `${history.operations.length} operations (${formatCounts(Object.entries(history.outcomes))})`,
      `${context} faults${[...nemesis.current].map((name) => `, now ${name}`).join('')}`,
      `${cluster.leader} leads in term ${cluster.term}, after ${cluster.leaders.size} elections`,
    ].join('; ');
  }
}

export function formatCounts(counts: Iterable<readonly [string, number]>): string {
  return [...counts].map(([name, count]) => `${name} ${count}`).join(', ');
}
