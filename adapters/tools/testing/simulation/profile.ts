/**
 * The parameters of a run, drawn from its seed: durations, probabilities of faults, limits. They
 * differ much between runs, because some bugs need few faults, and some need many of one kind.
 */
import type { Limits } from '../../../../lib/index.js';
import type { FaultKind } from './faults.js';
import { Random } from './faults.js';
import { randomStreams } from './world.js';

/** Faults that `Nemesis` injects at some moment, and not with each message or write. */
const eventKinds = [
  ...(['partition', 'one-way', 'partial', 'pause', 'crash', 'power-loss', 'stop'] as const),
  ...(['clock', 'timeout', 'stalled-disk', 'membership', 'transfer', 'snapshot'] as const),
  ...(['burst'] as const),
] as const;

export type EventKind = (typeof eventKinds)[number];

export const lostDataKinds = ['wiped-disk', 'copied-disk', 'doubled-node'] as const;

export interface Profile {
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: { readonly minimum: number; readonly jitter: number };
  readonly limits: Partial<Limits>;
  /** Whether nodes batch the inputs of a turn, instead of handling each at once. */
  readonly batchesTurns: boolean;
  readonly announceCommits: boolean;
  /** The priorities of the nodes, assigned round-robin. */
  readonly priorities: readonly number[];
  /** Whether a request to the first node creates the cluster, instead of `initialVoters`. */
  readonly createsCluster: boolean;
  readonly snapshotEntries: number;
  /** Limits of the state machine. */
  readonly maxPending: number;
  readonly maxBatchCommands: number;
  readonly latencyMs: number;
  readonly jitterMs: number;
  readonly longMs: number;
  /** Probabilities for each message. */
  readonly drop: number;
  readonly duplicate: number;
  readonly delay: number;
  /** Whether messages of a link keep their order, except delayed ones. */
  readonly keepsOrder: boolean;
  /** Whether writes complete synchronously. */
  readonly hasSynchronousDisk: boolean;
  readonly writeMs: number;
  /** A probability for each write. */
  readonly slowWrite: number;
  readonly slowWriteMs: number;
  /** The probability that a crash leaves a part of the write that was under way. */
  readonly tornWrite: number;
  /** The average time between two events of the nemesis. */
  readonly eventGapMs: number;
  readonly events: readonly EventKind[];
  readonly clients: number;
  readonly clientGapMs: number;
  /** The share of reads among requests. */
  readonly reads: number;
  readonly driftingClocks: boolean;
  /** How many messages get a term far ahead. */
  readonly farTerms: number;
  /** How often a node may lose its disk. */
  readonly lostDisks: number;
  /** How often a disk may be wiped, copied or doubled. Never together with `lostDisks`. */
  readonly dataLosses: number;
  /** See `RaftConfig`. */
  readonly rejoins: boolean;
  /** Whether faults wait for the first leader, whose election needs all voters. */
  readonly beginsCalmly: boolean;
  /** Whether nodes get requests to take over that no leader has sent. */
  readonly hasLateTakeOvers: boolean;
}

export function profileOf(seed: number, faults: readonly FaultKind[]): Profile {
  const random = Random.of(seed, randomStreams.profile);
  const farTerms = Random.of(seed, randomStreams.farTerm);
  const lostDisks = Random.of(seed, randomStreams.lostDisk);
  const lostData = Random.of(seed, randomStreams.lostData);
  const has = (kind: FaultKind): boolean => faults.includes(kind);
  // The default heartbeat of a real cluster is 75 ms.
  const heartbeatMs = random.between(50, 200);
  const minimum = heartbeatMs * random.between(2, 4);
  const possible = eventKinds.filter(has);
  const hasManyFaults = random.chance(0.6);
  const chosen = possible.filter(() => random.chance(0.5));
  const losesDisks = has('lost-disk') && lostDisks.chance(0.3);
  const losesData = !losesDisks && lostDataKinds.some(has) && lostData.chance(0.5);
  return {
    heartbeatMs,
    electionTimeoutMs: { minimum, jitter: random.between(minimum >> 1, minimum) },
    limits: limitsOf(random),
    batchesTurns: random.chance(0.5),
    announceCommits: random.chance(0.8),
    priorities: random.oneOf([1], [1], [0, 1, 2], [0, 0, 0, 1], [0]),
    createsCluster: random.chance(0.15),
    snapshotEntries: random.oneOf(3, 8, 20, 60),
    maxPending: random.oneOf(10, 1000, 1000, 1000),
    maxBatchCommands: random.oneOf(1, 3, 1000),
    latencyMs: random.oneOf(3, 6, 25),
    jitterMs: hasManyFaults ? random.oneOf(12, 60, heartbeatMs) : random.oneOf(3, 20),
    longMs: random.oneOf(2, 5) * minimum,
    drop: hasManyFaults ? random.oneOf(0.03, 0.1, 0.3) : random.oneOf(0, 0.01),
    duplicate: random.oneOf(0, 0.05, 0.3),
    delay: random.oneOf(0, 0.03, 0.15),
    keepsOrder: !has('reorder') || random.chance(0.4),
    hasSynchronousDisk: random.chance(0.15),
    writeMs: random.oneOf(3, 12, 40),
    slowWrite: has('slow-disk') ? random.oneOf(0, 0.05, 0.3) : 0,
    slowWriteMs: random.oneOf(1, 3) * minimum,
    tornWrite: has('torn-write') ? random.oneOf(0, 0.5, 0.9) : 0,
    eventGapMs: (hasManyFaults ? random.oneOf(0.4, 0.8, 1.5) : random.oneOf(1, 2, 4)) * heartbeatMs,
    events: (chosen.length === 0 ? possible : chosen).flatMap(withWeight),
    clients: random.between(1, 3),
    clientGapMs: random.oneOf(0.5, 1, 3) * heartbeatMs,
    reads: random.oneOf(0.1, 0.4, 0.8),
    driftingClocks: has('clock') && random.chance(0.5),
    farTerms: has('far-term') && farTerms.chance(0.15) ? farTerms.between(1, 8) : 0,
    lostDisks: losesDisks ? lostDisks.between(1, 4) : 0,
    dataLosses: losesData ? lostData.between(2, 8) : 0,
    rejoins: losesData && lostData.chance(0.5),
    beginsCalmly: lostData.chance(0.7),
    hasLateTakeOvers: has('far-term'),
  };
}

/** Many bugs show only in an election, so there are more of them. */
function withWeight(kind: EventKind): EventKind[] {
  return kind === 'timeout' ? [kind, kind, kind] : [kind];
}

/** Half of all runs have tiny limits, which reveal bugs of pipelining. */
function limitsOf(random: Random): Partial<Limits> {
  const limits = {
    maxHeartbeatsWithoutQuorum: random.oneOf(3, 6, 12, 25),
    promotionLag: random.between(0, 5),
    trailingEntries: random.oneOf(0, 0, 0, 0, 2),
    uncommittedEntries: random.between(4, 60),
  };
  if (!random.chance(0.5)) return limits;
  return {
    ...limits,
    entriesPerMessage: random.between(1, 4),
    entriesInFlight: random.between(1, 4),
    bytesPerMessage: random.oneOf(1, 30, 100),
    bytesInFlight: random.oneOf(1, 60, 200),
  };
}
