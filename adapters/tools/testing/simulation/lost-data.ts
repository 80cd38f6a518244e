/**
 * Wipes, copies and doubles disks, and then repairs the cluster as an operator would. Only one such
 * fault lasts at a time, and only if the other voters are a quorum.
 */
import type { Subscription } from 'rxjs';
import type { ClusterConfig } from '../../../../lib/index.js';
import {
  clusterOf,
  isJointConsensus,
  isMember,
  isVoter,
  toDemoted,
  toJointConsensus,
} from '../../../../lib/index.js';
import { joiningVote } from '../../../../lib/internal.js';
import type { Clients, SimulatedMember } from './clients.js';
import { Disk } from './disk.js';
import { Random } from './faults.js';
import { isQuorum } from '../invariants/commits.js';
import { DiskView } from '../invariants/node-view.js';
import type { SimulatedNetwork } from './network.js';
import { lostDataKinds } from './profile.js';
import { startTwin } from './twin.js';
import { randomStreams, type World } from './world.js';

interface Context<State, Command> {
  readonly world: World;
  readonly members: ReadonlyMap<string, SimulatedMember<State, Command>>;
  readonly network: SimulatedNetwork;
  readonly clients: Clients<State, Command>;
  readonly initialVoters: readonly string[];
  readonly disks: Map<string, Disk>;
}

/** A disk, and what the checker knows about it. */
interface Content {
  readonly disk: Disk;
  readonly view: DiskView;
}

export class LostData<State, Command> {
  private readonly backups = new Map<string, Content>();
  /** The nodes that are being repaired. True if the node was a voter. */
  private readonly repairs = new Map<SimulatedMember<State, Command>, boolean>();
  private twin: Subscription | null = null;

  constructor(private readonly context: Context<State, Command>) {}

  start(): void {
    this.schedule(this.context.world.profile.dataLosses, true);
  }

  endTwin(): void {
    this.twin?.unsubscribe();
  }

  private schedule(count: number, isFirst = false): void {
    const { world, members } = this.context;
    const { time, profile, decisions, checker } = world;
    if (count === 0) return;
    const random = Random.of(world.seed, randomStreams.lostData, count);
    const heartbeats = isFirst && !profile.beginsCalmly ? 3 : 12;
    time.after(random.next() * heartbeats * profile.heartbeatMs, () => {
      if (decisions.faultsEnded) return;
      const any = random.pick([...members.keys()]);
      const id = (random.chance(0.3) ? checker.leaders.at(-1)?.id : any) ?? any ?? '';
      const member = members.get(id);
      const isIdle = this.repairs.size === 0 && this.twin?.closed !== false;
      if (member !== undefined && isIdle) this.cause(member, count, random);
      for (const each of members.keys()) {
        if (random.chance(0.6)) this.backups.set(each, this.copyOf(each));
      }
      this.schedule(count - 1);
    });
  }

  private cause(member: SimulatedMember<State, Command>, count: number, random: Random): void {
    const { id } = member;
    const kind = random.oneOf(...lostDataKinds);
    const happens = (): boolean => this.context.world.decisions.happens(kind, id, count, 1, random);
    const backup = this.usableBackup(id);
    if (kind === 'doubled-node') {
      const copy = random.chance(0.5) ? backup : null;
      if (member.running !== null && happens()) this.double(id, copy, random);
    } else if (kind === 'copied-disk' && (backup === null || random.chance(0.2))) {
      if (happens()) this.moveAll();
    } else if (this.isDispensable(id) && happens()) {
      if (kind === 'wiped-disk') this.wipe(member, random.chance(0.5));
      else if (backup !== null) this.replace(member, backup, 'an older copy of its disk');
    }
  }

  private get configs(): ClusterConfig[] {
    const { world, clients, initialVoters } = this.context;
    const first = world.checker.commits.lastIndex === 0 ? [clusterOf(initialVoters)] : [];
    return [...first, ...world.checker.possibleConfigs, ...clients.pendingConfigs];
  }

  private isDispensable(id: string): boolean {
    return this.configs.every((config) => isQuorum(config, (each) => each !== id));
  }

  /** The copy of a sole voter leads at once. */
  private usableBackup(id: string): Content | null {
    const backup = this.backups.get(id);
    const known = backup?.view.log.latestConfig ?? null;
    if (backup === undefined || known === null || backup.view.currentTerm === 0) return null;
    return votersOf(known).some((each) => each !== id) ? backup : null;
  }

  private copyOf(id: string): Content {
    const disk = this.context.disks.get(id)?.copy() ?? new Disk();
    return { disk, view: DiskView.of(disk.copy().open()) };
  }

  /** `mayFound`: a founder keeps its `initialVoters`. */
  wipe(member: SimulatedMember<State, Command>, mayFound: boolean): void {
    // A sole founder with its `initialVoters` is a whole new cluster.
    member.isFounder &&= mayFound && this.context.initialVoters.length > 1;
    this.replace(member, { disk: new Disk(), view: new DiskView() }, 'an empty disk');
  }

  private moveAll(): void {
    const members = [...this.context.members.values()];
    for (const member of members) member.crash();
    for (const member of members) {
      const copy = this.copyOf(member.id);
      if (copy.view.currentTerm === 0) member.start();
      else this.replace(member, copy, 'a copy of its disk');
    }
  }

  private replace(member: SimulatedMember<State, Command>, content: Content, what: string): void {
    const { world, network, clients, disks } = this.context;
    const { id } = member;
    member.crash();
    this.backups.delete(id);
    disks.set(id, content.disk);
    network.replace(id);
    world.checker.onSwapped(id, content.view);
    world.history.add(id, 'W', () => `starts on ${what}`);
    if (this.repairs.size === 0) world.time.after(world.profile.heartbeatMs, () => this.poll());
    this.repairs.set(
      member,
      this.configs.some((config) => isVoter(config, id)),
    );
    member.mayBeExcluded = clients.areChangesBlocked = true;
    member.start();
  }

  private double(id: string, copy: Content | null, random: Random): void {
    const { world, network, initialVoters } = this.context;
    const { time, profile } = world;
    const founds = initialVoters.length > 1 && initialVoters.includes(id) && random.chance(0.7);
    world.history.add(id, '2', () => `runs twice, on ${copy ? 'a copy' : 'an empty disk'}`);
    const twin = startTwin(world, network, {
      config: { id, rejoins: profile.rejoins, ...(founds && { initialVoters }) },
      disk: copy?.disk.copy() ?? new Disk(),
      random,
    });
    this.twin = twin;
    time.after(random.next() * 12 * profile.heartbeatMs, () => twin.unsubscribe());
  }

  /** Takes the next step of each repair, once per heartbeat. */
  private poll(): void {
    const { world, clients } = this.context;
    for (const [member, wasVoter] of this.repairs) this.repair(member, wasVoter);
    clients.areChangesBlocked = this.repairs.size > 0;
    if (this.repairs.size > 0) world.time.after(world.profile.heartbeatMs, () => this.poll());
  }

  private repair(member: SimulatedMember<State, Command>, wasVoter: boolean): void {
    const { world, clients } = this.context;
    const { checker } = world;
    const { id } = member;
    const { disk, isReported } = checker.view(id);
    member.start();
    // The only leader has lost its first entry in a crash. So the cluster must begin again.
    const hasBegun = [...checker.views.values()].some(({ log }) => log.lastPosition.term > 0);
    if (!hasBegun && disk.votedFor === joiningVote) return this.wipe(member, true);
    const leader = checker.leaders.at(-1);
    const config = leader?.log.latestConfig ?? null;
    if (leader === undefined || config === null || isJointConsensus(config)) return;
    if (leader.commitIndex < leader.log.latestConfigIndex) return;
    if (!isMember(config, id)) {
      clients.repairConfig(leader.id, { ...config, nonVoters: [...config.nonVoters, id] });
    } else if (!disk.hasOwnData) {
      if (isReported && isVoter(config, id)) clients.repairConfig(leader.id, toDemoted(config, id));
    } else if (wasVoter && !isVoter(config, id)) {
      clients.repairConfig(leader.id, toJointConsensus(config, [id], []));
    } else {
      member.mayBeExcluded = false;
      this.repairs.delete(member);
    }
  }
}

function votersOf({ voters, newVoters }: ClusterConfig): string[] {
  return [...new Set([...voters, ...newVoters])].sort();
}
