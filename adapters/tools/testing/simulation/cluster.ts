/** One run of a simulated cluster: first a phase with faults, then a phase in which it recovers. */
import type { SchedulerLike } from 'rxjs';
import type { LogPosition } from '../../../../lib/index.js';
import { raft } from '../../../../lib/index.js';
import type { Store } from '../../../storage/index.js';
import type { Application } from './application.js';
import { ReplicatedApplication } from './application.js';
import type { SimulatedMember } from './clients.js';
import { Clients } from './clients.js';
import type { SimulatedDiskOptions } from './disk.js';
import { Disk, diskStore } from './disk.js';
import type { FaultKind } from './faults.js';
import { Decisions } from './faults.js';
import { History } from './history.js';
import { InvariantChecker } from '../invariants/checker.js';
import { OperationHistory } from '../invariants/operations.js';
import { LostData } from './lost-data.js';
import { Nemesis } from './nemesis.js';
import { SimulatedNetwork } from './network.js';
import { VirtualTime } from './node-time.js';
import type { Core } from './node.js';
import { Member } from './node.js';
import type { Profile } from './profile.js';
import { profileOf } from './profile.js';
import { Recovery } from './recovery.js';
import type { World } from './world.js';

export interface ClusterPlan<State, Command, Result> {
  readonly seed: number;
  /** Initial voters. Two more nodes can be added. */
  readonly nodes: number;
  /** All nodes, the initial voters first. Default n1, n2, … */
  readonly ids?: readonly string[];
  /** Replaces parameters that the seed has drawn. */
  readonly profile?: Partial<Profile>;
  readonly steps: number;
  readonly faults: readonly FaultKind[];
  /** Names of faults and requests to leave out: see `Decisions`. */
  readonly without: readonly string[];
  /** False keeps only the digest, which is much faster. */
  readonly keepsHistory: boolean;
  readonly application: Application<State, Command, Result>;
  readonly core: Core | null;
  readonly openStore: ((place: SimulatedDiskOptions) => Store<Uint8Array, Uint8Array>) | null;
}

/** More steps without convergence are a message storm. */
const maxRecoverySteps = 100_000;

export class SimulatedCluster<State, Command, Result> {
  readonly world: World;
  readonly network: SimulatedNetwork;
  readonly operations: OperationHistory;
  /** The first invariant that was broken. */
  violation: string | null = null;
  stepsTaken = 0;
  protected readonly members = new Map<string, SimulatedMember<State, Command>>();
  readonly clients: Clients<State, Command>;
  private readonly nemesis: Nemesis<State, Command, Result>;
  readonly lostData: LostData<State, Command>;
  private readonly recovery: Recovery<State, Command>;
  private readonly disks = new Map<string, Disk>();
  readonly initialVoters: readonly string[];

  constructor(private readonly plan: ClusterPlan<State, Command, Result>) {
    const { seed, nodes, application } = plan;
    const ids = plan.ids ?? Array.from({ length: nodes + 2 }, (_, at) => `n${at + 1}`);
    this.initialVoters = ids.slice(0, nodes);
    const time = new VirtualTime();
    const profile = { ...profileOf(seed, plan.faults), ...plan.profile };
    const history = new History(time, plan.keepsHistory);
    const fail = (rule: string): void => {
      if (this.violation === null) history.add(null, '!', () => rule);
      this.violation ??= rule;
    };
    const decisions = new Decisions(plan.faults, plan.without, plan.keepsHistory);
    const checker = new InvariantChecker(ids, profile.limits, fail);
    const world = { seed, profile, time, history, decisions, checker, fail };
    const network = new SimulatedNetwork(world, ids);
    const operations = new OperationHistory(fail);
    const replicated = new ReplicatedApplication(application, operations, profile, fail);
    const parts = {
      core: plan.core ?? raft,
      openStore: plan.openStore ?? ((place: SimulatedDiskOptions) => this.openStore(place)),
      replaceDisk:
        plan.openStore === null
          ? (id: string, lostPosition: LogPosition) => this.disks.get(id)?.replace(lostPosition)
          : null,
      stateMachine: (id: string, scheduler: SchedulerLike | undefined) =>
        replicated.stateMachine(id, scheduler),
      onRestore: (id: string, data: Uint8Array, position: LogPosition) =>
        replicated.onRestore(id, data, position),
      initialVoters: this.initialVoters,
    };
    const { members } = this;
    ids.forEach((id, number) => members.set(id, new Member(id, number, world, network, parts)));
    const clients = new Clients(world, members, operations, application.command);
    this.world = world;
    this.network = network;
    this.operations = operations;
    this.clients = clients;
    this.nemesis = new Nemesis(world, members, network, clients, replicated);
    const { command } = application;
    const context = { world, members, network, clients, operations, command };
    const { initialVoters, disks } = this;
    this.recovery = new Recovery({ ...context, initialVoters });
    this.lostData = new LostData({ world, members, network, clients, initialVoters, disks });
  }

  private openStore(place: SimulatedDiskOptions): Store<Uint8Array, Uint8Array> {
    const disk = this.disks.get(place.id) ?? new Disk();
    this.disks.set(place.id, disk);
    return diskStore(disk, place);
  }

  /** Runs both phases. Ends early when an invariant is broken. */
  async run(): Promise<void> {
    const { recovery, world, plan } = this;
    for (const member of this.members.values()) member.start();
    if (world.profile.createsCluster) this.createCluster();
    this.clients.start();
    this.nemesis.start();
    if (plan.openStore === null) this.lostData.start();
    world.decisions.isCalm = world.profile.beginsCalmly;
    this.checkSettled();
    await this.stepUntil(() => this.stepsTaken >= plan.steps);
    if (this.violation === null) {
      recovery.start();
      this.checkSettled();
      const end = this.stepsTaken + maxRecoverySteps;
      await this.stepUntil(() => recovery.isDone || this.stepsTaken >= end);
      if (!recovery.isDone) world.fail(`(L) no convergence within ${maxRecoverySteps} steps`);
    }
    await this.end();
  }

  /** Asks the first node to create the cluster until its log has a configuration. */
  private createCluster(): void {
    const { time, decisions, profile, checker } = this.world;
    const [creator = ''] = this.initialVoters;
    const retry = (): void => {
      if (decisions.faultsEnded || checker.view(creator).log.latestConfig !== null) return;
      this.clients.createCluster(creator, this.initialVoters);
      time.after(profile.heartbeatMs, retry);
    };
    time.after(profile.writeMs, retry);
  }

  /** Ends early when an invariant is broken, or when no event is left. */
  private async stepUntil(isDone: () => boolean): Promise<void> {
    const { core, openStore } = this.plan;
    const mayUsePromises = core !== null || openStore !== null;
    while (!isDone() && this.step()) {
      // Promises of clients, and of the user's core or store, settle before the next event.
      if (mayUsePromises || this.operations.isPending) await Promise.resolve();
      this.checkSettled();
      if (this.violation !== null) return;
    }
  }

  /** Runs the next event and all that it causes synchronously. False if there is none. */
  protected step(): boolean {
    try {
      if (!this.world.time.step()) return false;
    } catch (error) {
      this.world.fail(`(T) an event throws ${String(error)}`);
    }
    this.stepsTaken += 1;
    return true;
  }

  /** Checks what holds between two events, such as that a node that ended has no timer left. */
  protected checkSettled(): void {
    const { checker, decisions } = this.world;
    checker.checkSettled();
    decisions.isCalm &&= checker.elections === 0;
    for (const member of this.members.values()) {
      if (member.running !== null || member.time.timers === 0) continue;
      this.world.fail(`(T) ${member.id} has ended and still has timers`);
    }
  }

  /** Crashes all nodes. Every pending request must end. */
  private async end(): Promise<void> {
    this.lostData.endTwin();
    for (const member of this.members.values()) {
      try {
        member.crash();
      } catch (error) {
        this.world.fail(`(T) ${member.id} ends with ${String(error)}`);
      }
    }
    await Promise.resolve();
    const pending = this.operations.pending.map(({ id }) => id);
    if (pending.length > 0) {
      this.world.fail(`(E4) operations ${pending.join()} are pending after their node has ended`);
    }
  }
}
