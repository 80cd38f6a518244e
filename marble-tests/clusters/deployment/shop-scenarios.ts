/** Before each fault, new triggers are deployed onto full tables. The fault meets their pass. */
import type { AppNode } from '../../../adapters/data/app/node.js';
import { deployFaults, networkFaults } from './app-faults.js';
import type { Member } from './cluster.js';
import { clusterFaults, fileFaults } from './file-faults.js';
import type { Shop } from './shop-program.js';
import { orderCount, sumsOf } from './shop-program.js';
import { ShopWorkload } from './shop-workload.js';
import type { WorkloadCluster } from './workload.js';
import { simulateWorkload, workloadFaults } from './workload.js';

type ShopCluster = WorkloadCluster<ShopWorkload>;
type Fault = (cluster: ShopCluster) => Promise<void>;

/** They fit any workload. */
export const faultGroups = {
  leaders: { 'lost leaders': loseLeaders },
  machines: workloadFaults,
  clocks: { 'jumping clocks': jumpClocks },
  'networks and snapshots': {
    'short terms': networkFaults['short terms'],
    'a slow link of a node': networkFaults['a slow link of a node'],
    'a rolling move': deployFaults['a rolling move'],
    'cut snapshots': deployFaults['cut snapshots'],
  },
  files: { ...fileFaults, ...clusterFaults },
} satisfies Record<string, Record<string, (cluster: WorkloadCluster) => Promise<void>>>;

const doors = [
  'a command',
  'a command that caught a throw',
  'a timer',
  'a cron',
  'a task',
  'a migration',
  'an import',
  'an operator',
  'another trigger',
  'the trigger itself',
];

/** `wanted`: a run goes on until each of these has occurred. */
const scenarios = {
  'deploys to all nodes at once': {
    deploy: (cluster) => restart(cluster, cluster.workload.run.version, ...cluster.members),
    disturb: migrate,
    wanted: [
      ...['behind the cursor', 'beyond the cursor', 'after a pass'].flatMap((when) =>
        doors.map((door) => `${door} ${when}`),
      ),
      'a login after a pass',
      'a presence',
      'the end of a presence',
      'the expiry of a presence',
      'a failover within a pass to a node on disk',
      'a failover within a pass to a node in memory',
      'the exact end of a pass',
      'a throw within a pass',
      'a task that is replaced while it runs',
      'notApplied after a signal',
      'notApplied without a leader',
      'notApplied under overload',
      'a repetition with a request id',
    ],
  },
  'rolling deploys and rollbacks': {
    deploy: rollOut,
    disturb: rollBack,
    wanted: [
      'missed changes during a pass',
      'missed changes after a pass',
      'a write that a trigger would miss',
      'the exact end of a pass',
    ],
  },
} satisfies Record<string, { deploy: Fault; disturb: Fault; wanted: string[] }>;

export type ShopScenario = keyof typeof scenarios;

export const shopScenarios = Object.keys(scenarios) as ShopScenario[];

async function restart(cluster: ShopCluster, version: number, ...members: Member[]): Promise<void> {
  await cluster.down(...members);
  for (const member of members) cluster.start(Object.assign(member, { version }));
  await cluster.until('the nodes start', () => members.every(({ status }) => status !== null));
}

/** It ends when the pass has begun, so some nodes may keep the old program. */
async function rollOut(cluster: ShopCluster): Promise<void> {
  const { run, model } = cluster.workload;
  for (const member of cluster.shuffled()) {
    if (model.pass.count > 0) return;
    await restart(cluster, run.version, member);
    await cluster.applied(1, [member]);
  }
}

/** The first rollback has no dismissal. The older program may have a new migration. */
async function rollBack(cluster: ShopCluster): Promise<void> {
  const { random, workload } = cluster;
  const wasRefused = (): boolean => workload.run.counts.has('a write that a trigger would miss');
  if (!wasRefused()) {
    await restart(cluster, 1, ...cluster.members);
    await cluster.until('a write is refused', wasRefused);
  }
  const version = random.oneOf(1, workload.run.version - 1, workload.run.version - 1);
  const migrates = random.chance(0.3);
  if (migrates) workload.run.migrations += 1;
  const members = cluster.shuffled().slice(migrates ? 0 : random.below(2));
  if (migrates || random.chance(0.6)) {
    const lacking = sumsOf(workload.run.version).filter((sum) => sum.version > version);
    const others = version === 1 ? ['checkOut', 'refuse'] : [];
    workload.run.dismissing = [...lacking.map(({ name }) => name), ...others];
  }
  for (const member of members) await restart(cluster, version, member);
  await cluster.applied(5, members);
}

/** The first one goes on with batches that are never committed. */
async function loseLeaders(cluster: WorkloadCluster): Promise<void> {
  const first = await cluster.elected();
  cluster.isolate(first);
  await cluster.until('another node leads', () => (cluster.leader ?? first) !== first);
  await cluster.recover();
  await cluster.down(await cluster.elected());
  await cluster.wait(500);
}

/** The clock of a leader jumps, and that of its successor does not. */
async function jumpClocks(cluster: WorkloadCluster): Promise<void> {
  const { system, random } = cluster;
  const before = system.clockOffsetMs;
  const aheadMs = random.oneOf(3, 50, 10_000) * 3_600_000;
  for (const offsetMs of [-aheadMs, aheadMs]) {
    const leader = await cluster.elected();
    cluster.note(`the clock of ${leader.id} jumps by ${offsetMs} ms`);
    system.clockOffsetMs = (process) =>
      before(process) + (process.machine === leader.machine ? offsetMs : 0);
    await cluster.wait(random.between(50, 1500));
    await cluster.down(leader);
    await cluster.wait(1500);
    await cluster.recover();
  }
  // Tasks that were scheduled by the wrong clock become due.
  system.clockOffsetMs = (process) => before(process) + aheadMs;
}

function migrate(cluster: ShopCluster): Promise<void> {
  const { run } = cluster.workload;
  run.migrations += 1;
  return restart(cluster, run.version, ...cluster.members);
}

async function withinPass(cluster: ShopCluster, deploy: Fault, fault: Fault): Promise<void> {
  const { run, model } = cluster.workload;
  if (run.version === 1) {
    const { handle, process } = await cluster.elected();
    await cluster.run(() => (handle as AppNode<Shop>).command.fill(), process);
  }
  run.version += 1;
  await deploy(cluster);
  const count = cluster.random.between(1, orderCount / 3);
  await cluster.until('the pass goes on', () => model.pass.count >= count || model.pass.isComplete);
  await cluster.recover();
  if (model.isPassing) run.count('a fault within a pass');
  await fault(cluster);
  await cluster.recover();
  run.dismissing = [];
  for (const member of cluster.members) {
    if (member.version < run.version) await restart(cluster, run.version, member);
  }
  // After a restore, the workload is another one. After two lost leaders, a pass pauses for 30
  // seconds, which each earlier failure at its record doubles.
  await cluster.until('the pass ends', () => cluster.workload.model.pass.isComplete, 180_000);
}

/** Resolves with the digest of the run. Rejects with the violation, and the events before it. */
export function simulateShop(
  scenario: ShopScenario,
  seed: number,
  group: keyof typeof faultGroups = 'leaders',
): Promise<string> {
  const { deploy, disturb, wanted } = scenarios[scenario];
  const faults = Object.entries<Fault>({ ...faultGroups[group], 'another deploy': disturb }).map(
    ([name, fault]): [string, Fault] => [name, (cluster) => withinPass(cluster, deploy, fault)],
  );
  const finish: Fault = async (cluster) => {
    const { counts } = cluster.workload.run;
    const missing = (): string =>
      [...wanted, 'a fault within a pass'].filter((what) => !counts.has(what)).join(', ');
    for (let round = 0; ; round += 1) {
      // A presence expires only after some seconds under one leader.
      const end = cluster.system.now + 6000;
      await cluster.until(
        'time passes',
        () => !missing().includes('presence') || cluster.system.now > end,
      );
      if (missing() === '') return;
      cluster.note(`== another pass, for ${missing()}`);
      cluster.hold(round < 20, `this has not occurred: ${missing()}`);
      if (missing().includes('a failover'))
        for (const member of cluster.members) member.onDisk = missing().includes('on disk');
      await withinPass(cluster, deploy, round % 2 ? loseLeaders : disturb);
      await cluster.recover();
    }
  };
  const plan = { faults: Object.fromEntries(faults), nodes: 3, finish };
  const run = shopScenarios.indexOf(scenario);
  return simulateWorkload((cluster) => new ShopWorkload(cluster), seed, run, plan);
}
