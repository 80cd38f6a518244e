/** Runs any kind of node, with its own clients and checks, under the faults of a deployment. */
import type { Observable } from 'rxjs';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import { Archives } from './archives.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { databaseIn } from './database.js';
import { Folder } from './disk.js';
import { resize, resumeWork } from './operator.js';
import { mountPageFiles } from './page-file.js';
import { backUp, regrow, restore, startAlone } from './restores.js';
import { compareStates } from './same-states.js';
import { simulate } from './scenarios.js';
import { Process, System } from './system.js';

/** What a process does with its node or its client. */
export interface User {
  /** Sends requests and checks their results, until the process ends. An error is a violation. */
  readonly load$: Observable<never>;
  /** Whether all is as it must be in the end, some time after `quiesce`. */
  isSettled(): Promise<boolean>;
}

/** The program and the checks of one history. It reports violations with `cluster.hold`. */
export interface Workload {
  /** The number of acknowledged writes. */
  readonly writes: number;
  /** It is an app whose operator ends the hold of a restored or recovered cluster at once. */
  readonly needsResume?: boolean;
  startNode(options: StartOptions): User & { readonly node: NodeHandle };
  connect(addresses: readonly string[]): User;
  /** Ends the writes. */
  quiesce(): void;
  /** The workload for a cluster that is restored from a backup which begins now. */
  branch(): Workload;
}

export class WorkloadCluster<W extends Workload = Workload> extends Cluster {
  workload: W;
  client: Process | null = null;
  /** Whether a start may move the records of a node to disk, or to memory. */
  changesKinds = true;
  readonly archives: Archives | undefined;
  private readonly users = new Map<Process, User>();
  private readonly histories = new Map<Process, W>();

  constructor(
    system: System,
    readonly workloadOf: (cluster: Cluster) => W,
    size?: number,
    hasArchive = false,
  ) {
    super(system, size ?? system.random.oneOf(3, 3, 5));
    mountPageFiles(this);
    compareStates(this, (process) => this.histories.get(process));
    if (hasArchive) this.archives = new Archives(this, (process) => this.histories.get(process));
    this.workload = workloadOf(this);
  }

  /** Ends all nodes, and replaces the client. */
  async beginHistory(workload: W): Promise<void> {
    this.killClient();
    await this.down(...this.members);
    this.workload = workload;
    this.startClient();
  }

  startClient(): void {
    const process = (this.client = new Process('client', 'client', new Folder()));
    const addresses = this.shuffled().map(({ address }) => address);
    this.system.after(process, 0, () => this.use(process, this.workload.connect(addresses)));
  }

  killClient(): void {
    if (this.client === null) return;
    this.client.isAlive = false;
    this.sockets.reset(this.client);
  }

  override async applied(count: number, members: readonly Member[]): Promise<void> {
    const wanted = this.workload.writes + count;
    await this.until('writes succeed', () => this.workload.writes >= wanted);
    const index = Math.max(...this.members.map(({ status }) => status?.commitIndex ?? 0));
    const hasThem = ({ status }: Member): boolean => (status?.appliedIndex ?? 0) >= index;
    await this.until('the nodes apply them', () => members.every(hasThem));
  }

  async settle(): Promise<void> {
    this.workload.quiesce();
    for (const [process, user] of this.users) {
      const isSettled = () => user.isSettled().catch(() => false);
      for (let round = 0; process.isAlive && !(await this.run(isSettled, process)); round += 1) {
        this.hold(round < 40, `(L) ${process.id} does not reach the final state`);
        await this.wait(500);
      }
    }
  }

  protected override launch(member: Member, options: StartOptions): NodeHandle {
    const { process, machine } = member;
    if (member.onDisk === undefined) member.onDisk = this.members.indexOf(member) % 2 === 0;
    else if (this.changesKinds && this.random.chance(0.3)) member.onDisk = this.random.chance(0.6);
    this.note(`${machine} has its records ${member.onDisk ? 'on disk' : 'in memory'}`);
    this.histories.set(process, this.workload);
    const onWarning = (text: string): void => {
      // A rebuild would hide a bug that writes wrong pages.
      const isExplained = databaseIn(process.folder)?.wasDamaged === true;
      this.hold(isExplained || !text.includes('file is damaged'), `without a fault, ${text}`);
      options.onWarning?.(text);
    };
    const archive = this.archives?.optionsOf(member.id);
    const user = this.workload.startNode({ ...options, onDisk: member.onDisk, archive, onWarning });
    this.use(process, user);
    return user.node;
  }

  private use(process: Process, user: User): void {
    this.users.set(process, user);
    user.load$.subscribe({
      error: (error: unknown) => {
        const member = this.members.find((each) => each.process === process);
        const isExpected = member?.expectedError?.test(String(error)) ?? false;
        this.hold(isExpected, `${process.id} gets ${String(error)}`);
      },
    });
  }
}

async function overlap(cluster: WorkloadCluster): Promise<void> {
  const { random } = cluster;
  for (let count = 0; count < 10; count += 1) {
    const member = random.oneOf(cluster.leader, undefined) ?? cluster.any();
    await random.oneOf<() => unknown>(
      () => cluster.end(member, random.oneOf('kill', 'power loss')),
      () => cluster.sockets.reset(member.process),
      () => cluster.freeze(member),
      () => cluster.partition([member], cluster.others(member)),
      () => cluster.cutLinks(),
      () => cluster.ask({ type: 'snapshot' }, member),
      () => cluster.ask({ type: 'transfer', to: null }, member),
    )();
    await cluster.wait(random.next() * random.oneOf(50, 2000));
    if (random.chance(0.5)) cluster.heal();
    for (const each of cluster.members) if (random.chance(0.7)) cluster.start(each);
  }
}

/** The node gets its data late, while it can already forward requests. */
async function loseDisk(cluster: WorkloadCluster): Promise<void> {
  const member = cluster.any();
  await cluster.down(member);
  member.folder = new Folder();
  cluster.start(member);
  await cluster.until('the node finds the leader', () => Boolean(member.status?.leaderId));
  cluster.files.hanging.set(member.folder, /write|sync/);
  await cluster.wait(2000);
}

async function losePower(cluster: WorkloadCluster): Promise<void> {
  cluster.killClient();
  for (const each of cluster.members) cluster.end(each, 'power loss');
  await cluster.wait(cluster.random.oneOf(10, 3000));
  cluster.startClient();
}

async function restoreBackup(cluster: WorkloadCluster): Promise<void> {
  const workload = cluster.workload.branch();
  const restored = await backUp(cluster);
  const member = cluster.any();
  const others = cluster.others(member);
  await cluster.applied(5, cluster.members);
  await cluster.beginHistory(workload);
  cluster.branch(restored(), 'restored');
  await restore(cluster, member);
  await startAlone(cluster, member);
  if (workload.needsResume) await resumeWork(cluster);
  await regrow(cluster, others);
}

export const workloadFaults = {
  'overlapping faults': overlap,
  'a lost disk': loseDisk,
  'a power loss everywhere': losePower,
  'a restore': restoreBackup,
  'a change of members': (cluster) => resize(cluster, 4),
} satisfies Record<string, (cluster: WorkloadCluster) => Promise<void>>;

export interface Plan<W extends Workload> {
  readonly faults: Readonly<Record<string, (cluster: WorkloadCluster<W>) => Promise<void>>>;
  /** Runs after the last fault. */
  readonly finish?: (cluster: WorkloadCluster<W>) => Promise<void>;
  /** Default: three or five. */
  readonly nodes?: number;
  /** Default false. */
  readonly hasArchive?: boolean;
}

/** Injects each fault once, in an order that `seed` and `run` determine. */
export function simulateWorkload<W extends Workload>(
  workloadOf: (cluster: Cluster) => W,
  seed: number,
  run = 0,
  plan: Plan<W> = { faults: workloadFaults },
): Promise<string> {
  const system = new System(seed + run * 1e6);
  const cluster = new WorkloadCluster(system, workloadOf, plan.nodes, plan.hasArchive);
  const faults = Object.entries(plan.faults)
    .map(([name, fault]) => ({ name, fault, rank: cluster.random.next() }))
    .sort((a, b) => a.rank - b.rank);
  return simulate(cluster, seed, async () => {
    cluster.startClient();
    await cluster.recover();
    for (const { name, fault } of faults) {
      await cluster.applied(10, cluster.members);
      cluster.note(`== ${name}`);
      await fault(cluster);
      await cluster.recover();
    }
    await plan.finish?.(cluster);
    await cluster.settle();
    if (cluster.archives === undefined) return;
    cluster.killClient();
    await cluster.archives.check();
  });
}
