/** Injects the faults that happen at some moment: partitions, crashes, pauses, early timeouts … */
import type { ClusterConfig } from '../../../../lib/index.js';
import { isJointConsensus, isVoter, toDemoted, toJointConsensus } from '../../../../lib/index.js';
import type { ReplicatedApplication } from './application.js';
import type { Clients, SimulatedMember } from './clients.js';
import { Random } from './faults.js';
import { describeConfig } from './history.js';
import type { SimulatedNetwork } from './network.js';
import type { EventKind } from './profile.js';
import { RareFaults } from './rare-faults.js';
import type { World } from './world.js';
import { randomStreams } from './world.js';

export class Nemesis<State, Command, Result> {
  private partitions = 0;

  constructor(
    private readonly world: World,
    private readonly members: ReadonlyMap<string, SimulatedMember<State, Command>>,
    private readonly network: SimulatedNetwork,
    private readonly clients: Clients<State, Command>,
    private readonly replicated: ReplicatedApplication<State, Command, Result>,
  ) {}

  start(): void {
    const { profile, seed, time } = this.world;
    if (profile.events.length > 0) this.scheduleEvent(1);
    new RareFaults(this.world, this.members, (random) => this.target(random)).start();
    if (!profile.events.includes('timeout')) return;
    // Start the first election at once, to save steps.
    const first = Random.of(seed, randomStreams.event, 0).pick([...this.members.values()]);
    time.after(profile.writeMs, () => first?.running?.inject({ type: 'timedOut' }));
  }

  private scheduleEvent(number: number): void {
    const { time, seed, profile, decisions } = this.world;
    const random = Random.of(seed, randomStreams.event, number);
    time.after(random.next() * 2 * profile.eventGapMs, () => {
      if (decisions.faultsEnded) return;
      const kind = random.pick(profile.events);
      const member = this.target(random);
      if (kind !== undefined && member !== undefined && isPossible(kind, member)) {
        if (decisions.happens(kind, 'event', number, 1, random)) this.cause(kind, member, random);
      }
      this.scheduleEvent(number + 1);
    });
  }

  /** Any node, and often a leader, because its faults reveal most. */
  private target(random: Random): SimulatedMember<State, Command> | undefined {
    const any = random.pick([...this.members.values()]);
    const leader = this.leader(random);
    return leader !== null && random.chance(0.4) ? this.members.get(leader) : any;
  }

  private leader(random: Random): string | null {
    return random.pick(this.world.checker.leaders)?.id ?? null;
  }

  /** The duration of a fault: up to several election timeouts. */
  private durationMs(random: Random): number {
    const { minimum, jitter } = this.world.profile.electionTimeoutMs;
    return random.next() * random.oneOf(0.5, 1.5, 4) * (minimum + jitter);
  }

  private cause(kind: EventKind, member: SimulatedMember<State, Command>, random: Random): void {
    switch (kind) {
      case 'partition':
      case 'one-way':
      case 'partial':
        this.partition(kind, member, random);
        return;
      case 'pause':
        this.pause(member, random);
        return;
      case 'crash':
        this.crash(member, random);
        return;
      case 'power-loss':
        for (const each of this.members.values()) {
          if (each !== member && random.chance(0.3)) continue;
          each.crash();
          this.restartLater(each, random);
        }
        return;
      case 'stop':
        this.note(member.id, 'x', 'is stopped');
        member.time.resume();
        member.stop();
        this.restartLater(member, random);
        return;
      case 'clock':
        member.time.setRate(random.oneOf(0.3, 0.7, 1, 1.5, 3));
        this.note(member.id, '~', 'has a new clock rate');
        return;
      case 'timeout':
        this.timeOut(member, random);
        return;
      case 'stalled-disk':
        member.stalledUntilMs = this.world.time.now + this.durationMs(random);
        this.note(member.id, '#', 'has a stalled disk');
        return;
      case 'membership':
        this.changeConfig(member, random);
        return;
      case 'transfer':
        this.clients.transferLeadership(
          this.leader(random) ?? member.id,
          random.chance(0.5) ? null : member.id,
        );
        return;
      case 'snapshot':
        this.takeSnapshot(member, random);
        return;
      case 'burst':
        this.note(member.id, 'b', 'receives a burst of requests');
        this.clients.burst(this.leader(random) ?? member.id, random.between(2, 10), random);
        return;
    }
  }

  /** Cuts links: between two halves, from one half to the other, or between single nodes. */
  private partition(
    kind: 'partition' | 'one-way' | 'partial',
    member: SimulatedMember<State, Command>,
    random: Random,
  ): void {
    const { cut } = this.network;
    cut.clear();
    const ids = [...this.members.keys()];
    const inside = new Set(ids.filter((id) => id === member.id || random.chance(0.25)));
    for (const from of ids) {
      for (const to of ids) {
        const isCut =
          kind === 'partial'
            ? from < to && random.chance(0.35)
            : inside.has(from) && !inside.has(to);
        if (!isCut) continue;
        cut.add(`${from}>${to}`);
        if (kind !== 'one-way') cut.add(`${to}>${from}`);
      }
    }
    const links = [...cut].join(' ');
    this.note(null, '/', `links cut: ${links}`);
    if (random.chance(0.5)) this.electSecondLeader(inside, random);
    const partition = (this.partitions += 1);
    this.world.time.after(this.durationMs(random), () => {
      if (this.world.decisions.faultsEnded || partition !== this.partitions) return;
      cut.clear();
      this.note(null, '=', 'all links work');
    });
  }

  /** A node campaigns, and some others are ready to vote for it although their leader is alive. */
  private timeOut(member: SimulatedMember<State, Command>, random: Random): void {
    for (const each of this.members.values()) {
      if (each === member || random.chance(0.5)) each.inject({ type: 'minimumElapsed' });
    }
    const isLate = this.world.profile.hasLateTakeOvers && !random.chance(0.5);
    if (isLate) this.takeOver(member);
    else member.inject({ type: 'timedOut' });
  }

  /**
   * A request to take over arrives late: the leader has written more meanwhile. So nodes with short
   * logs become candidates, which a pre-vote would prevent.
   */
  private takeOver(member: SimulatedMember<State, Command>): void {
    member.time.enter(() => {
      const { leaderId: from, term } = this.world.checker.view(member.id);
      if (from === null || from === member.id) return;
      const message = { type: 'timeoutNow', from, term } as const;
      member.running?.inject({ type: 'received', message });
    });
  }

  /** Starts an election among the nodes that are not isolated: soon there may be two leaders. */
  private electSecondLeader(isolated: ReadonlySet<string>, random: Random): void {
    const { time, profile, checker } = this.world;
    if (!profile.events.includes('timeout')) return;
    const others = [...this.members.values()].filter(({ id }) => !isolated.has(id));
    for (const other of others) other.inject({ type: 'minimumElapsed' });
    const isVoting = (id: string): boolean => {
      const config = checker.view(id).log.latestConfig;
      return config !== null && isVoter(config, id);
    };
    const candidate = random.pick(others.filter(({ id, running }) => running && isVoting(id)));
    if (candidate === undefined) return;
    candidate.inject({ type: 'timedOut' });
    for (let count = 1; count <= 6; count += 1) {
      time.after(count * profile.heartbeatMs, () => this.clients.useBothLeaders(random));
    }
  }

  private pause(member: SimulatedMember<State, Command>, random: Random): void {
    member.time.pause();
    this.note(member.id, 'Z', 'is paused');
    if (random.chance(0.5)) this.electSecondLeader(new Set([member.id]), random);
    this.world.time.after(this.durationMs(random), () => {
      if (!member.time.isPaused) return;
      this.note(member.id, 'z', 'resumes');
      member.time.resume();
      // Requests arrive before the node knows of a newer leader, to provoke stale reads.
      this.clients.burst(member.id, random.below(3), random);
    });
  }

  private crash(member: SimulatedMember<State, Command>, random: Random): void {
    const when = random.oneOf('now', 'action', 'write');
    if (when === 'now') member.crash();
    else if (when === 'action') member.crashAfterActions(random.between(1, 6));
    else member.crashDuringWrite(random.next());
    this.restartLater(member, random);
  }

  private restartLater(member: SimulatedMember<State, Command>, random: Random): void {
    this.world.time.after(this.durationMs(random), () => {
      if (this.world.decisions.faultsEnded) return;
      // A graceful stop may still be under way, and a planned crash may not have happened yet.
      member.crash();
      this.note(member.id, 'R', 'restarts');
      member.start();
    });
  }

  private changeConfig({ id }: SimulatedMember<State, Command>, random: Random): void {
    const leader = random.pick(this.world.checker.leaders);
    const config = leader?.log.latestConfig ?? null;
    if (leader === undefined || config === null) return;
    const second = random.chance(0.3) ? leader.id : (random.pick([...this.members.keys()]) ?? id);
    const changed = changedConfig(config, id, second, random);
    this.note(leader.id, 'm', `is asked for configuration ${describeConfig(changed)}`);
    this.clients.changeConfig(leader.id, changed);
  }

  /** The core gets the snapshot some time after the state was saved. */
  private takeSnapshot(member: SimulatedMember<State, Command>, random: Random): void {
    const { running } = member;
    if (running === null || running.machine.appliedIndex === 0) return;
    const index = running.machine.appliedIndex;
    const data = this.replicated.encodeState(running.machine.state);
    const { heartbeatMs } = this.world.profile;
    this.world.time.after(random.next() * random.oneOf(0, 1, 8) * heartbeatMs, () => {
      if (member.running !== running) return;
      member.time.enter(() => running.inject({ type: 'snapshotTaken', index, data }));
    });
  }

  private note(node: string | null, mark: string, text: string): void {
    this.world.history.add(node, mark, () => text);
  }
}

function isPossible<State, Command>(
  kind: EventKind,
  { running, time }: SimulatedMember<State, Command>,
): boolean {
  if (kind === 'partition' || kind === 'one-way' || kind === 'partial') return true;
  return running !== null && (kind !== 'pause' || !time.isPaused);
}

/** Adds or removes a non-voter, demotes a voter, or adds or removes one or two voters. */
export function changedConfig(
  config: ClusterConfig,
  id: string,
  second: string,
  random: Random,
): ClusterConfig {
  const voters = isJointConsensus(config) ? config.newVoters : config.voters;
  const { nonVoters } = config;
  // Only a learner can become a voter, so most other nodes are added as one.
  if (!voters.includes(id) && random.chance(nonVoters.includes(id) ? 0.2 : 0.85)) {
    const others = nonVoters.filter((each) => each !== id);
    return { ...config, nonVoters: nonVoters.includes(id) ? others : [...nonVoters, id] };
  }
  if (voters.includes(id) && random.chance(0.3)) return toDemoted(config, id);
  const both = [...new Set([id, second])];
  return toJointConsensus(
    config,
    both.filter((each) => !voters.includes(each)),
    both.filter((each) => voters.includes(each)),
  );
}
