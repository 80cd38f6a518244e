/** Injects the faults that have their own schedule: terms that are far ahead, and lost disks. */
import { comparePositions, isVoter } from '../../../../lib/index.js';
import type { SimulatedMember } from './clients.js';
import { Random } from './faults.js';
import type { World } from './world.js';
import { randomStreams } from './world.js';

export class RareFaults<State, Command> {
  /** By node: the last index that it needs after the loss of its disk. */
  private readonly needed = new Map<string, number>();

  constructor(
    private readonly world: World,
    private readonly members: ReadonlyMap<string, SimulatedMember<State, Command>>,
    /** Chooses the node that gets a fault. */
    private readonly target: (random: Random) => SimulatedMember<State, Command> | undefined,
  ) {}

  start(): void {
    const { profile, seed } = this.world;
    this.scheduleFarTerms(Random.of(seed, randomStreams.farTerm, 1), profile.farTerms);
    // A cluster survives a lost disk only with at least three voters, none of which is removed
    // meanwhile. `members` also has the two nodes that can be added.
    if (this.members.size < 5 || profile.events.includes('membership')) return;
    this.scheduleLostDisks(Random.of(seed, randomStreams.lostDisk, 1), profile.lostDisks);
  }

  /** Raises the term of a node further than one message may: the other nodes have to catch up. */
  private scheduleFarTerms(random: Random, count: number): void {
    const { time, profile, decisions, checker } = this.world;
    if (count === 0 || decisions.faultsEnded) return;
    time.after(random.next() * 20 * profile.heartbeatMs, () => {
      const [member, from] = [this.target(random), random.pick([...this.members.keys()])];
      const isPeer = member !== undefined && from !== undefined && from !== member.id;
      if (isPeer && decisions.happens('far-term', member.id, count, 1, random)) {
        checker.hasFarTerms = true;
        const term = checker.view(member.id).term + 2 ** 33;
        const message = { type: 'requestVoteReply', from, term, voteGranted: false } as const;
        member.inject({ type: 'received', message });
      }
      this.scheduleFarTerms(random, count - 1);
    });
  }

  /** Loses one disk at a time, because a majority must keep its data. */
  private scheduleLostDisks(random: Random, count: number): void {
    const { time, profile, decisions, checker } = this.world;
    if (count === 0 || decisions.faultsEnded) return;
    time.after(random.next() * 20 * profile.heartbeatMs, () => {
      const member = this.target(random);
      const { config } = checker.commits.latestConfig;
      const isVoting = member !== undefined && config !== null && isVoter(config, member.id);
      const isPossible = isVoting && member.canLoseDisk && !this.hasLostDisk();
      if (isPossible && decisions.happens('lost-disk', member.id, count, 1, random)) {
        this.loseDisk(member);
      }
      this.scheduleLostDisks(random, count - 1);
    });
  }

  /** True from the loss of a disk until its node has all entries again. */
  private hasLostDisk(): boolean {
    const { checker } = this.world;
    return [...this.members.values()].some(
      ({ id, isDiskLost }) =>
        isDiskLost || checker.view(id).disk.log.lastIndex < (this.needed.get(id) ?? 0),
    );
  }

  /**
   * The node returns when the others have committed an entry that is newer than all that it may
   * have acknowledged, as `disk-check.ts` does it.
   */
  private loseDisk(member: SimulatedMember<State, Command>): void {
    const { time, profile, checker, history } = this.world;
    member.loseDisk();
    let newest = checker.newestPosition(member.id);
    history.add(member.id, 'X', () => 'loses its disk');
    const retry = (): void => {
      const { last } = checker.commits;
      // A crash may have erased a term that was not durable, and no leader may ever reach it.
      const current = checker.newestPosition(member.id);
      if (current.term < newest.term) newest = current;
      if (comparePositions(last, newest) <= 0) {
        time.after(profile.heartbeatMs, retry);
        return;
      }
      this.needed.set(member.id, last.index);
      history.add(
        member.id,
        'R',
        () => `has an empty disk, and needs the entries up to ${last.index}`,
      );
      member.replaceDisk(last);
      if (profile.events.includes('timeout')) this.timeOutWhileBehind(member);
    };
    retry();
  }

  /** Times out as soon as the node has a part of its log again. Random timeouts rarely do. */
  private timeOutWhileBehind(member: SimulatedMember<State, Command>): void {
    const { time, profile, checker, decisions } = this.world;
    if (decisions.faultsEnded) return;
    if (checker.view(member.id).log.lastIndex > 0) member.inject({ type: 'timedOut' });
    else time.after(profile.latencyMs, () => this.timeOutWhileBehind(member));
  }
}
