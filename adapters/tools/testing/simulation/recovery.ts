/**
 * The second phase of a run: all faults end for a quorum of the nodes, and the cluster must elect a
 * leader, commit a command, converge, and answer every request in time. The other nodes stay down,
 * disconnected, or able to send but not to receive.
 */
import type { ClusterConfig } from '../../../../lib/index.js';
import { defaultLimits, maxFactor, noCluster } from '../../../../lib/internal.js';
import { isJointConsensus, isMember, uniqueNodes } from '../../../../lib/index.js';
import { checkEqual } from '../check.js';
import type { Clients, SimulatedMember } from './clients.js';
import { Random } from './faults.js';
import { isQuorum } from '../invariants/commits.js';
import type { NodeView } from '../invariants/node-view.js';
import type { OperationHistory } from '../invariants/operations.js';
import type { SimulatedNetwork } from './network.js';
import { randomStreams, type World } from './world.js';

/** The cluster must recover within this many election timeouts. */
const maxElectionTimeouts = 40;

interface Context<State, Command> {
  readonly world: World;
  readonly members: ReadonlyMap<string, SimulatedMember<State, Command>>;
  readonly network: SimulatedNetwork;
  readonly clients: Clients<State, Command>;
  readonly operations: OperationHistory;
  readonly command: (random: Random, number: number) => Command;
  readonly initialVoters: readonly string[];
}

export class Recovery<State, Command> {
  isDone = false;
  private readonly random: Random;
  /** The nodes without faults. */
  private healthy: readonly string[] = [];
  private write: 'none' | 'pending' | 'done' = 'none';

  constructor(private readonly context: Context<State, Command>) {
    this.random = Random.of(context.world.seed, randomStreams.recovery);
  }

  start(): void {
    const { world, network, members } = this.context;
    const { electionTimeoutMs, heartbeatMs } = world.profile;
    world.decisions.faultsEnded = true;
    this.healthy = this.chooseHealthy();
    network.cut.clear();
    world.history.add(null, '+', () => `faults end for ${this.healthy.join()}`);
    for (const member of members.values()) {
      if (!this.healthy.includes(member.id)) this.keepFaulty(member);
    }
    for (const id of this.healthy) this.repair(id);
    const { minimum, jitter } = electionTimeoutMs;
    const timeoutMs = maxElectionTimeouts * (minimum + jitter) + 15 * heartbeatMs;
    this.poll(world.time.now + timeoutMs);
  }

  /** A quorum of each configuration that may be in effect; sometimes no more than that. */
  private chooseHealthy(): string[] {
    const { random } = this;
    let chosen = [...this.context.members.keys()];
    // After the loss of a disk, the others may be needed for the entries that it had.
    const { counts } = this.context.world.decisions;
    const losses = counts['lost-disk'] + counts['wiped-disk'] + counts['copied-disk'];
    if (random.chance(0.4) || losses > 0) return chosen;
    const configs = this.possibleConfigs();
    if (configs.length === 0) return chosen;
    for (const id of [...chosen]) {
      const fewer = chosen.filter((each) => each !== id);
      const isEnough = configs.every((config) => isQuorum(config, (each) => fewer.includes(each)));
      if (isEnough && random.chance(0.4)) chosen = fewer;
    }
    return chosen;
  }

  private possibleConfigs(): ClusterConfig[] {
    const { checker } = this.context.world;
    const { index, config } = checker.commits.latestConfig;
    // Before the first commit the configuration may be on the disk of a single node.
    if (config === null) return [];
    const newer = [...checker.views.values()].flatMap(({ log, disk }) => [
      ...log.configsAfter(index),
      ...disk.log.configsAfter(index),
    ]);
    return [config, ...newer, ...this.context.clients.pendingConfigs];
  }

  private keepFaulty(member: SimulatedMember<State, Command>): void {
    const { network, members, world } = this.context;
    const fault = this.random.oneOf('down', 'disconnected', 'unable to receive');
    world.history.add(member.id, '-', () => `stays ${fault}`);
    member.time.setRate(1);
    member.time.resume();
    if (fault === 'down') member.crash();
    else member.start();
    for (const id of members.keys()) {
      if (fault !== 'unable to receive') network.cut.add(`${member.id}>${id}`);
      network.cut.add(`${id}>${member.id}`);
    }
  }

  private repair(id: string): void {
    const member = this.context.members.get(id);
    if (member === undefined) return;
    member.cancelCrash();
    member.stalledUntilMs = 0;
    member.time.setRate(0.95 + this.random.next() / 10);
    member.time.resume();
    if (member.isStopping) member.crash();
    member.start();
  }

  /** Checks the progress once per heartbeat. */
  private poll(endsAt: number): void {
    const { world } = this.context;
    const leader = this.leader();
    if (leader === null) this.createCluster();
    else if (this.write === 'none') this.writeTo(leader.id);
    if (leader !== null && this.hasConverged(leader)) {
      this.isDone = true;
    } else if (world.time.now > endsAt + this.graceMs()) {
      world.fail(`(L) ${this.describeFailure(leader)}`);
    } else {
      world.time.after(world.profile.heartbeatMs, () => this.poll(endsAt));
    }
  }

  /** A faulty node that still leads answers its requests when its patience ends. */
  private graceMs(): number {
    const { world, operations } = this.context;
    const { limits, heartbeatMs } = world.profile;
    const isAwaited = ({ id }: NodeView): boolean =>
      !this.healthy.includes(id) && operations.pending.some(({ node }) => node === id);
    if (!world.checker.leaders.some(isAwaited)) return 0;
    return maxFactor * { ...defaultLimits, ...limits }.maxHeartbeatsWithoutQuorum * heartbeatMs;
  }

  private leader(): NodeView | null {
    const { leaders } = this.context.world.checker;
    return leaders.filter(({ id }) => this.healthy.includes(id)).at(-1) ?? null;
  }

  /** The request that creates the cluster may have been lost in a crash. */
  private createCluster(): void {
    const { world, clients, initialVoters } = this.context;
    const [creator = ''] = initialVoters;
    if (!world.profile.createsCluster) return;
    if (world.checker.view(creator).log.latestConfig !== null) return;
    clients.createCluster(creator, initialVoters);
  }

  private writeTo(id: string): void {
    const { members, clients, command } = this.context;
    const machine = members.get(id)?.running?.machine;
    if (machine === undefined) return;
    this.write = 'pending';
    clients.write(id, machine, command(this.random, 0), (error) => {
      this.write = error === null ? 'done' : 'none';
    });
  }

  private hasConverged(leader: NodeView): boolean {
    const { members, operations, world, clients } = this.context;
    const config = leader.log.latestConfig;
    if (this.write !== 'done' || config === null || isJointConsensus(config)) return false;
    if (this.pendingOperations(leader).length > 0 || clients.areChangesBlocked) return false;
    const ids = uniqueNodes(config).filter((id) => this.healthy.includes(id));
    const machines = ids.map((id) => members.get(id)?.running?.machine);
    const isEverywhere = ids.every((id, at) => {
      const { isUp, term } = world.checker.view(id);
      const hasAll = machines[at]?.appliedIndex === leader.log.lastIndex;
      return isUp && term === leader.term && hasAll;
    });
    if (!isEverywhere) return false;
    for (const machine of machines) {
      if (machine?.state.count === operations.applied) {
        this.compare(machines[0]?.state.inner, machine.state.inner);
      } else {
        world.fail('(4) a state machine applied the whole log, but not all commands');
      }
    }
    return true;
  }

  private compare(one: unknown, other: unknown): void {
    try {
      checkEqual(other, one, 'the states of two nodes differ: is the reducer pure?');
    } catch (error) {
      this.context.world.fail(`(4) ${String(error)}`);
    }
  }

  /**
   * Operations that should have ended. A node that created the cluster and was removed before it
   * learned of the commit answers only when it stops.
   */
  private pendingOperations({ log }: NodeView): number[] {
    const isReachable = (node: string): boolean =>
      this.healthy.includes(node) && isMember(log.latestConfig ?? noCluster, node);
    return this.context.operations.pending
      .filter(({ kind, node }) => kind !== 'create' || isReachable(node))
      .map(({ id }) => id);
  }

  private describeFailure(leader: NodeView | null): string {
    if (leader === null) return 'no leader after the faults ended';
    if (this.write !== 'done') return 'no commit after the faults ended';
    const pending = this.pendingOperations(leader);
    if (pending.length > 0) return `no answer to operations ${pending.join()}`;
    if (this.context.clients.areChangesBlocked) return 'a node that lost its data has not rejoined';
    const { id, term, log } = leader;
    const others = uniqueNodes(log.latestConfig ?? noCluster)
      .filter((each) => this.healthy.includes(each) && each !== id)
      .map((each) => {
        const view = this.context.world.checker.view(each);
        const machine = this.context.members.get(each)?.running?.machine;
        return `${each} has applied ${machine?.appliedIndex ?? 'nothing'} in term ${view.term}`;
      });
    const nodes = [`leader ${id} has ${log.lastIndex} in term ${term}`, ...others];
    return `no convergence after the faults ended: ${nodes.join(', ')}`;
  }
}
