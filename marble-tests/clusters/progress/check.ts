/**
 * The check of progress. A cluster starts healthy, and then gets a fault that lasts:
 *
 *     seconds   0        6                66                126
 *               healthy  | first minute   | second minute   | the last commands commit
 *                        the fault begins
 *
 * If a node can lead (`canLead`), nine of ten requests of the second minute succeed, and elections
 * are rare. At all times, a leader without links to a quorum of voters steps down.
 *
 * Commands must commit without a retry. A slow cluster with a preferred node that can't win may
 * miss the rule, because each failed takeover costs a slow election.
 *
 * `progress.slow.test.ts` lists the faults, and the check must find each planted bug of `bugs.ts`.
 */
import { clock } from '../../../adapters/clock/clock.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import type { Action, ClusterConfig, Priority } from '../../../lib/index.js';
import { comparePositions, loop, Node, raft, toJointConsensus } from '../../../lib/index.js';
import type { Command, Speed } from './cluster.js';
import { Cluster, fast } from './cluster.js';

/** Each node is one letter. Unless priorities prevent it, `a` leads when the fault begins. */
export interface Scenario {
  readonly seed: number;
  readonly voters: string;
  readonly nonVoters?: string;
  readonly priorities?: Readonly<Record<string, Priority>>;
  /** A change of the voters before the fault. */
  readonly change?: Change;
  /** The links that break: with `'ab ca'`, a can't send to b, and c can't send to a. */
  readonly broken?: string;
  /** They break this long after the fault has begun. Default 0. */
  readonly breaksAfterMs?: number;
  /** The speed of all links and disks during the fault. */
  readonly speed?: Partial<Speed>;
  readonly killsLeader?: boolean;
  /** No command comes in the first seconds of the fault, so the logs stay equal. */
  readonly isIdle?: boolean;
  /** Clients also read, and now and then they write a value of this size. */
  readonly largeBytes?: number;
  /** Default 5,000. */
  readonly largeEveryMs?: number;
}

export interface Change {
  readonly promoted: string;
  readonly removed: string;
  /** How long before the fault the leader gets the change. It takes 8 ms. */
  readonly aheadMs: number;
  /** This node has no links from the change until the fault. */
  readonly missedBy?: string;
}

export interface Outcome {
  /** The broken rules. Each text begins with `progress`, `elections` or `step down`. */
  readonly violations: readonly string[];
  /** False: Raft itself can't go on, so only the rule to step down applies. */
  readonly mustProgress: boolean;
  /** The leader, and the latest configuration of each node, when the fault began. */
  readonly firstLeader: string | undefined;
  readonly firstConfigs: readonly ClusterConfig[];
  /** The time from the fault until a command has committed that was proposed during it. */
  readonly firstCommitMs: number;
  /** In the second minute. */
  readonly committedShare: number;
  readonly elections: number;
}

const faultMs = 6000;
const secondMinuteMs = faultMs + 60_000;
const endMs = faultMs + 120_000;
const idleMs = 5000;
const commandEveryMs = 500;

/**
 * A new term counts as an election. With priorities, each of four other voters may fail to take
 * over once a minute, which costs two terms, or three with a split vote.
 */
const maxElections = ({ priorities }: Scenario): number => (priorities === undefined ? 2 : 12);

/** Ten heartbeats of 75 ms, and the one that was answered last. */
const stepDownMs = 11 * 75;

const product = { loop, raft, Node, clock, memoryStore, MemoryDisk };

/** Counts apart from `lib/quorum.ts`, so that a bug there can't excuse itself. */
function isQuorum(config: ClusterConfig, agrees: (id: string) => boolean): boolean {
  const isMajority = (ids: readonly string[]): boolean =>
    2 * ids.filter(agrees).length > ids.length;
  return isMajority(config.voters) && (!config.newVoters[0] || isMajority(config.newVoters));
}

/**
 * True if the node is a voter by its own log, may lead, and has links in both directions to a
 * quorum of voters whose logs are not newer than its own. Without such a node, Raft can't elect a
 * leader. The newest log of all is not needed: a leader that is cut off often has that.
 */
function canLead(cluster: Cluster, scenario: Scenario, { id, log }: Node<Command>): boolean {
  const { latestConfig: config, lastPosition } = log;
  if (scenario.priorities?.[id] === 'never') return false;
  if (!config.voters.includes(id) && !config.newVoters.includes(id)) return false;
  const supporters = cluster.nodes
    .filter((other) => cluster.areLinked(id, other.id))
    .filter((other) => comparePositions(other.log.lastPosition, lastPosition) <= 0);
  return isQuorum(config, (voter) => supporters.some((other) => other.id === voter));
}

/** The requests of one kind in the second minute. */
class Requests {
  private readonly waiting = new Set<number>();
  private count = 0;

  add(request: number): void {
    this.waiting.add(request);
    this.count += 1;
  }

  succeed(request: number): void {
    this.waiting.delete(request);
  }

  get share(): number {
    return this.count === 0 ? 1 : 1 - this.waiting.size / this.count;
  }
}

class Run {
  private readonly cluster: Cluster;
  private readonly requests = {
    commands: new Requests(),
    'large values': new Requests(),
    reads: new Requests(),
  };
  private highestTerm = 0;
  private firstCommitMs = Infinity;
  /** Since when each leader has lacked links to a quorum. */
  private readonly cutOffSince = new Map<string, number>();
  private longestCutOffMs = 0;

  constructor(private readonly scenario: Scenario) {
    const { seed, voters, nonVoters = '', priorities, largeBytes } = scenario;
    let isFirstElection = true;
    this.cluster = new Cluster(product, {
      seed,
      ids: voters + nonVoters,
      voters,
      priorities,
      largeBytes,
      jitter: (id, drawn) => (isFirstElection ? (id === 'a' ? 0 : 0.5 + drawn / 2) : drawn),
      onAction: (_, action) => this.onAction(action),
    });
    this.cluster.time.at(500, () => (isFirstElection = false));
  }

  outcome(): Outcome {
    const { cluster, scenario } = this;
    const someoneCanLead = (): boolean =>
      cluster.nodes.some((node) => canLead(cluster, scenario, node));
    this.prepare();
    const firstLeader = cluster.leader?.id;
    const firstConfigs = cluster.nodes.map(({ log }) => log.latestConfig);
    this.beginFault();
    this.runClients(secondMinuteMs);
    const couldLead = someoneCanLead();
    const termBefore = this.highestTerm;
    this.runClients(endMs);
    const mustProgress = couldLead || someoneCanLead();
    const elections = this.highestTerm - termBefore;
    cluster.runUntil(endMs + (scenario.speed === undefined ? 1000 : 15_000));
    return {
      violations: [...(mustProgress ? this.stalls(elections) : []), ...this.lateStepDowns()],
      mustProgress,
      firstLeader,
      firstConfigs,
      firstCommitMs: this.firstCommitMs,
      committedShare: this.requests.commands.share,
      elections,
    };
  }

  private prepare(): void {
    const { cluster } = this;
    const { nonVoters, change } = this.scenario;
    cluster.runUntil(faultMs - 2000);
    if (nonVoters) this.changeConfig((config) => ({ ...config, nonVoters: Array.from(nonVoters) }));
    if (change !== undefined) {
      const { promoted, removed, aheadMs, missedBy } = change;
      cluster.runUntil(faultMs - aheadMs);
      cluster.works = (from, to) => from !== missedBy && to !== missedBy;
      this.changeConfig((config) =>
        toJointConsensus(config, Array.from(promoted), Array.from(removed)),
      );
    }
    cluster.runUntil(faultMs);
  }

  private changeConfig(change: (config: ClusterConfig) => ClusterConfig): void {
    const { leader } = this.cluster;
    if (leader === undefined) throw new Error('the healthy cluster has no leader');
    const before = leader.log.latestConfig;
    this.cluster.request({ type: 'configProposed', proposal: 0, config: change(before) });
    if (leader.log.latestConfig === before) throw new Error('the leader refuses the change');
  }

  private beginFault(): void {
    const { cluster } = this;
    const { broken = '', breaksAfterMs = 0, speed, killsLeader } = this.scenario;
    const lost: Record<string, string> = {};
    for (const [from = '', to = ''] of broken.split(' ')) lost[from] = (lost[from] ?? '') + to;
    const breaksAtMs = faultMs + breaksAfterMs;
    cluster.works = (from, to) => !lost[from]?.includes(to) || cluster.time.now() < breaksAtMs;
    cluster.speed = { ...fast, ...speed };
    if (killsLeader) cluster.kill(cluster.leader?.id ?? '');
  }

  /** Clients reach every node, and never retry. The number of a request is its time. */
  private runClients(untilMs: number): void {
    const { cluster, requests } = this;
    const { isIdle, largeBytes, largeEveryMs = 5000 } = this.scenario;
    const send = (kind: keyof typeof requests, number: number): void => {
      if (cluster.time.now() >= secondMinuteMs) requests[kind].add(number);
      if (kind === 'reads') cluster.request({ type: 'readRequested', reads: number });
      else cluster.request({ type: 'proposed', proposal: Math.abs(number), commands: [number] });
    };
    for (let now = cluster.time.now(); now < untilMs; now += commandEveryMs) {
      if (!isIdle || now >= faultMs + idleMs) send('commands', now);
      if (largeBytes !== undefined) send('reads', now);
      if (largeBytes !== undefined && now % largeEveryMs === 0) send('large values', -now);
      this.watchLeaders(now);
      cluster.runUntil(now + commandEveryMs);
    }
  }

  private watchLeaders(now: number): void {
    const { cluster, cutOffSince } = this;
    for (const { id, role, log } of cluster.nodes) {
      if (role !== 'leader' || isQuorum(log.latestConfig, (to) => cluster.areLinked(id, to))) {
        cutOffSince.delete(id);
        continue;
      }
      const since = cutOffSince.get(id) ?? now;
      cutOffSince.set(id, since);
      this.longestCutOffMs = Math.max(this.longestCutOffMs, now - since);
    }
  }

  private onAction(action: Action<Command>): void {
    if (action.type === 'roleChanged') {
      this.highestTerm = Math.max(this.highestTerm, action.currentTerm);
    } else if (action.type === 'readReady') {
      for (const read of action.reads) this.requests.reads.succeed(read);
    } else if (action.type === 'apply') {
      for (const command of action.entries.commands ?? []) {
        if (command === undefined) continue;
        this.requests[command < 0 ? 'large values' : 'commands'].succeed(command);
        this.firstCommitMs = Math.min(this.firstCommitMs, this.cluster.time.now() - faultMs);
      }
    }
  }

  private stalls(elections: number): string[] {
    const stalls = Object.entries(this.requests)
      .filter(([, { share }]) => share < 0.9)
      .map(([kind, { share }]) => `progress: ${Math.floor(100 * share)} % of the ${kind} succeed`);
    if (elections > maxElections(this.scenario)) stalls.push(`elections: ${elections} in a minute`);
    return stalls;
  }

  /** In a slow cluster, a leader may wait up to eight times as long. */
  private lateStepDowns(): string[] {
    const limitMs = stepDownMs * (this.scenario.speed === undefined ? 1 : 8);
    if (this.longestCutOffMs <= limitMs) return [];
    return [`step down: a node leads for ${this.longestCutOffMs} ms without a quorum`];
  }
}

export function check(scenario: Scenario): Outcome {
  return new Run(scenario).outcome();
}
