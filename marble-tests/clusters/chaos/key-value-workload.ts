/** The key-value server, with clients of every interface, watchers and dashboards. */
import { askOn, get } from '../processes/load.js';
import { program, until } from '../processes/cluster.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { now } from './clock.js';
import { ChaosClient, keys } from './client.js';
import type { RunningWorkload, Workload } from './workload.js';
import { lastCalls } from './workload.js';
import { AllClients } from './all-clients.js';
import { BankClients } from './bank-clients.js';
import { DashboardUsers } from './dashboard-users.js';
import { HeavyWriter } from './heavy-writer.js';
import { memberFaults } from './member-faults.js';
import { checkStaleReads } from './stale-reads.js';
import { Watchers } from './watchers.js';
import type { ChaosCluster } from './chaos-cluster.js';
import type { HistoryFile } from './history-file.js';
import { leaderMs } from './wait-for-leader.js';
import { frames } from './clients/frames.js';

const convergenceMs = 120_000;

export const keyValueWorkload: Workload = {
  name: 'key-value',
  program,
  hasRecords: true,
  faults: (changes) => (changes ? memberFaults : []),
  statuses,
  start,
};

async function start(
  cluster: ChaosCluster,
  seed: number,
  history: HistoryFile,
): Promise<RunningWorkload> {
  const bank = new BankClients(cluster, seed);
  await bank.start();
  const dashboards = new DashboardUsers(cluster, seed, await cluster.addLinksFrom('page'));
  const clients = new AllClients(cluster, seed, history, (node) => dashboards.load('client', node));
  const heavy = new HeavyWriter(cluster, seed, history);
  const watchers = new Watchers(cluster, seed);
  return {
    ease: () => {
      dashboards.stayConnected();
      return heavy.stop();
    },
    finish: async () => {
      await bank.finish();
      await recover(cluster, history, clients);
      await dashboards.waitUntilCurrent();
      await watchers.waitUntilCurrent(history.operations);
    },
    abort: () => {
      bank.stop();
      return Promise.all([clients.stop(), watchers.stop(), dashboards.stop()]);
    },
    check: () => {
      for (const text of checkStaleReads(history.stale, history.operations))
        cluster.reportViolation(text);
      return [
        ...clients.summary,
        `accounts: ${bank.summary}`,
        `watches: ${watchers.check(history.operations)}`,
        `live page: ${dashboards.check()}`,
      ];
    },
  };
}

/** Each client must succeed once more with its existing state and connections before it stops. */
async function recover(
  cluster: ChaosCluster,
  history: HistoryFile,
  clients: AllClients,
): Promise<void> {
  const since = now();
  const haveAllSucceeded = async (): Promise<boolean> =>
    cluster.violations.length > 0 || clients.withoutSuccess(since).length === 0;
  await until('a successful read and write of every client', haveAllSucceeded, leaderMs).catch(
    (error: unknown) =>
      cluster.reportViolation(`${String(error)}: ${clients.withoutSuccess(since).join('; ')}`),
  );
  await clients.stop();
  await lastCalls(cluster, (address, at) => {
    const connection = frames.open({ nodes: () => [address], first: 0, program });
    const random = new Random(at);
    const client = new ChaosClient({ id: 1000 + at, kind: frames, connection, random, history });
    return { call: (request) => client.call(request), close: () => client.disconnect() };
  });
  await cluster.expect(
    'all nodes have applied the same',
    () => haveSameState(cluster),
    convergenceMs,
  );
}

async function statuses(cluster: ChaosCluster): Promise<NodeStatus[]> {
  return (await cluster.statuses()).filter((status) => status !== null);
}

async function haveSameState(cluster: ChaosCluster): Promise<boolean> {
  const all = await statuses(cluster);
  if (all.length < cluster.members.length) return false;
  const applied = new Set(all.map((each) => `${each.applied} ${each.commit} ${each.keys}`));
  if (applied.size > 1) return false;
  const contents = await Promise.all(cluster.addresses.map(contentOf));
  return new Set(contents).size === 1;
}

/** The values in the state of this node, by stale reads. */
async function contentOf(address: string): Promise<string> {
  const connection = await connect(address, nodeProtocol());
  const answers = await Promise.all(keys.map((key) => askOn(connection, get(key, true))));
  connection.close();
  return JSON.stringify(answers);
}
