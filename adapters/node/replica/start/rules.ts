/**
 * Decides whether a node with a port may take part with the disk that it has. `disk-check.ts` does
 * the I/O. Any other node has only the rules of `lib/own-data.ts` and `replaced-stores.ts`.
 *
 * Raft is safe if each id stands for one disk that keeps its votes and its acknowledged entries.
 * Otherwise a node can help to elect a second leader in a term, or a leader without a committed
 * entry. So the consensus core does not start before one of these rules applies.
 *
 * 1. **A new cluster.** The disk is empty, and each other initial voter has since reported the term
 *    0. So there was no candidate that this node could have voted for. Each other listed node must
 *    report that too, because it may have been added to a cluster that these voters have founded.
 * 2. **A barrier.** The leader has made the node a non-voter, and a majority of the other voters
 *    has committed a new entry (`rejoin.ts`). The node starts in the leader's term, and votes only
 *    for logs with that entry (`lostPosition`): they have all committed entries. A candidate with
 *    an old vote of this node lacks the entry, so that majority refuses it.
 *
 *    The process with the old disk may only be frozen. So the leader also logs the index of the
 *    barrier as the *incarnation* of the id, before the new disk takes part. A node refuses older
 *    incarnations from the moment it appends that entry (`guard.ts`). Only candidates and leaders
 *    count quorums, and each one that can still succeed has the entry (§5.4).
 * 3. **Its own disk.** No node that answers knows a newer state of the disk (`known-disks.ts`). The
 *    node does not wait for others, because any majority must be able to start. But a folder whose
 *    files were copied needs rule 2. Only if the others elect no leader, as after a move of all
 *    nodes, the answers of all voters are enough.
 * 4. **A cut tail.** The last write is unreadable. It may be unfinished, or acknowledged and then
 *    damaged: only a second sync for each write could tell these apart (Alagappan et al.,
 *    "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). If a leader works, rule 2
 *    applies, but the node stays a voter. Otherwise it finds a log with all committed entries, and
 *    votes only for logs that are as up-to-date. That is the best log of all voters, so a cluster
 *    starts again after a power loss of all nodes. It is also the log of the process that led the
 *    newest term of a majority. The node skips the terms in which it may have voted.
 * 5. **One history.** A node ignores the nodes of another founding, restore or recovery. It ends if
 *    they leave it no majority, or if it would serve alone beside them.
 *
 * The rules can't cover:
 *
 * - An entry that is lost on all disks that had it. If rule 4 waits for such an entry, the node
 *   does not vote until the others have a leader.
 * - A disk that goes back without a trace while no answering node knows better: a rolled back file
 *   system, or a write of the last 100 ms before a crash that reads as nothing but zeros.
 * - Two processes of one incarnation that never answer each other: a cloned volume, a copy without
 *   which no leader was elected, or two empty disks of one id before the first election.
 */
import type { ClusterConfig, LogIndex, LogPosition, NodeId, Term } from '../../../../lib/index.js';
import { hasQuorum, sameIds } from '../../../../lib/internal.js';
import { comparePositions, uniqueNodes } from '../../../../lib/index.js';
import type { NodeAnswer } from '../protocol.js';

export type Peer = Extract<NodeAnswer, { type: 'started' }>;

/** What a starting node knows of itself. */
export interface StartState {
  readonly id: NodeId;
  /** The newest configuration on the disk, or the initial one. */
  readonly config: ClusterConfig;
  /** The nodes in its options. */
  readonly listed?: readonly NodeId[] | undefined;
  readonly term: Term;
  /** The node votes as if its log ended here. */
  readonly last: LogPosition;
  readonly incarnation: LogIndex;
  /** `readmitted`: it has passed a barrier in this run, whatever the others know of its past. */
  readonly disk: 'empty' | 'own' | 'copy' | 'outdated' | 'readmitted';
  readonly isCut: boolean;
  /** When a voter was silent last, in the time of `elapsedMs`. */
  readonly lastSilenceMs: number;
}

/** The result of one round of questions. */
export interface Answers {
  readonly peers: readonly Peer[];
  /** The nodes of another history. They are not among `peers`. */
  readonly foreign: readonly NodeId[];
  /** The nodes that have reported term 0 since this one got its disk. */
  readonly atTermZero: ReadonlySet<NodeId>;
  /** Another node still reads its disk. */
  readonly isPeerLoading: boolean;
}

/** Why a node waits. */
export type Waiting =
  /**
   * The disk is empty, or an older copy. The node waits for these nodes of a new cluster,
   * or, if there are none, for the leader of the others.
   */
  | { readonly type: 'waitingForNodes'; readonly missing: readonly NodeId[] }
  /** The folder may be a copy. The node waits for these voters, which may know a newer state. */
  | { readonly type: 'copyUnconfirmed'; readonly missing: readonly NodeId[] }
  /** The last write is unreadable. The node waits for these voters, which may have it. */
  | { readonly type: 'tailUnconfirmed'; readonly missing: readonly NodeId[] }
  /** The other nodes have several histories, and this one has none yet. */
  | { readonly type: 'severalHistories'; readonly nodes: readonly NodeId[] };

export type Step =
  | { readonly type: 'takePart' }
  | { readonly type: 'wait'; readonly reason: Waiting | null }
  /** `reason`: why the node waits if no leader answers. */
  | { readonly type: 'askForBarrier'; readonly reason: Waiting }
  /** Save this: after a restart, the generation of the disk would look like a new one. */
  | { readonly type: 'mark'; readonly as: 'outdated' | 'copy' }
  /** Save the `lostPosition`, and begin again. */
  | { readonly type: 'markLost'; readonly position: LogPosition }
  /** Save the first term and the least log for which the node may vote, and begin again. */
  | { readonly type: 'markTail'; readonly term: Term; readonly last: LogPosition }
  | { readonly type: 'refuse'; readonly foreign: readonly NodeId[] };

/** The longest wait for a node that still reads its disk, which may hang. */
const loadingTimeoutMs = { withMajority: 1500, without: 10_000 };

/** How long a node waits for a leader while all voters answer: they may wait, too. */
const leaderTimeoutMs = 10_000;

/** A node with its own disk takes part within this time, once all voters answer. */
const peerStartTimeoutMs = 2000;

/**
 * A silent candidate can be ahead of a majority by one term for each pre-vote that it has won
 * without any of its vote requests arriving.
 */
const unseenTerms = 1000;

/** `elapsedMs`: since the disk was opened. */
export function decide(
  before: StartState,
  answers: Answers,
  elapsedMs: number,
): { readonly state: StartState; readonly step: Step } {
  const isSilent = silentVoters(before, answers.peers).length > 0;
  const state = isSilent ? { ...before, lastSilenceMs: elapsedMs } : before;
  const step =
    checkHistory(state, answers) ??
    checkDisk(state, answers.peers) ??
    checkLostDisk(state, answers) ??
    checkCopy(state, answers.peers, elapsedMs) ??
    checkTail(state, answers.peers) ??
    checkOwnDisk(state, answers, elapsedMs);
  return { state: step.type === 'mark' ? { ...state, disk: step.as } : state, step };
}

/** Rule 5. */
function checkHistory({ config }: StartState, { foreign, peers }: Answers): Step | null {
  const canServe = config.voters.length > 1 && hasQuorum(config, (id) => !foreign.includes(id));
  if (foreign.length > 0 && !canServe) return { type: 'refuse', foreign };
  const histories = new Set(peers.flatMap(({ standing }) => standing?.history ?? []));
  if (histories.size < 2) return null;
  return { type: 'wait', reason: { type: 'severalHistories', nodes: peers.map(({ id }) => id) } };
}

/** What the others know of this disk. */
function checkDisk({ disk, incarnation }: StartState, peers: readonly Peer[]): Step | null {
  if (disk === 'empty' || disk === 'outdated') return null;
  const knowsNewer = ({ standing, isOutdated }: Peer): boolean =>
    (standing?.knownIncarnation ?? 0) > incarnation || (isOutdated && disk !== 'readmitted');
  if (peers.some(knowsNewer)) return { type: 'mark', as: 'outdated' };
  const isCopy = disk === 'own' && peers.some(({ mayBeCopy }) => mayBeCopy);
  return isCopy ? { type: 'mark', as: 'copy' } : null;
}

/** Rules 1 and 2. */
function checkLostDisk(state: StartState, { peers, atTermZero }: Answers): Step | null {
  const { disk, config, term } = state;
  if (disk !== 'empty' && disk !== 'outdated') return null;
  const isFounder = disk === 'empty' && config.voters.length > 0;
  const listed = isFounder ? (state.listed ?? []).filter((id) => id !== state.id) : [];
  const awaited = [...new Set([...otherVoters(state), ...listed])];
  const missing = awaited.filter((id) => !atTermZero.has(id));
  if (isFounder) {
    const isUnused = (peer: Peer): boolean => peer.term === 0 || atTermZero.has(peer.id);
    if (missing.length === 0 && peers.every(isUnused)) return { type: 'takePart' };
    // The first election was interrupted: some nodes have voted, but none has had a leader.
    const haveAllAnswered = awaited.every((id) => peers.some((peer) => peer.id === id));
    if (haveAllAnswered && peers.every(hasNoEntryOfLeader)) {
      return { type: 'markLost', position: { term: newestTerm(state, peers) + 1, index: 0 } };
    }
  }
  const isNew = term === 0 && peers.every((peer) => peer.term === 0);
  return askForBarrier('waitingForNodes', isNew ? missing : []);
}

/** The log of a founder begins with the initial configuration, in term 0. */
function hasNoEntryOfLeader({ lastIndex, standing }: Peer): boolean {
  const last = standing?.last;
  return lastIndex === 0 || (last?.term === 0 && last.index === lastIndex);
}

/** Rule 3 for a copy. It prefers a barrier, because the original may still have a process. */
function checkCopy(state: StartState, peers: readonly Peer[], elapsedMs: number): Step | null {
  if (state.disk !== 'copy' || otherVoters(state).length === 0) return null;
  const silent = silentVoters(state, peers);
  if (silent.length > 0) return askForBarrier('copyUnconfirmed', silent);
  // After a crash, a node that is ahead may not remember what this one has acknowledged last.
  const isAhead = (peer: Peer): boolean =>
    peer.term > state.term || peer.lastIndex > state.last.index || leads(peer);
  const runs = (id: NodeId): boolean =>
    peers.some((peer) => peer.id === id && peer.standing?.phase !== 'starting');
  const expectsLeader = peers.some(isAhead) || hasQuorum(state.config, runs);
  const timeoutMs = expectsLeader ? leaderTimeoutMs : peerStartTimeoutMs;
  return elapsedMs - state.lastSilenceMs < timeoutMs ? askForBarrier('waitingForNodes', []) : null;
}

/** Rule 4. */
function checkTail(state: StartState, peers: readonly Peer[]): Step | null {
  if (!state.isCut) return null;
  // A leader may still count an acknowledgement of the lost write.
  if (peers.some(leads)) return askForBarrier('waitingForNodes', []);
  const own = { id: state.id, last: state.last, voters: votersOf(state.config), ledTerm: 0 };
  const logs = peers.flatMap(({ id, standing }) =>
    standing?.last
      ? [{ id, last: standing.last, voters: standing.voters, ledTerm: standing.ledTerm }]
      : [],
  );
  // The log of a non-voter may have uncommitted entries that no candidate has.
  const best = logs
    .filter(({ id, voters }) => voters.includes(id))
    .reduce((a, b) => (comparePositions(b.last, a.last) > 0 ? b : a), own);
  const term = newestTerm(state, peers);
  const missing = [...new Set([...own.voters, ...best.voters])].filter(
    (id) => id !== own.id && !logs.some((log) => log.id === id),
  );
  if (missing.length === 0) return { type: 'markTail', term: term + 1, last: best.last };
  const hasLog = (id: NodeId): boolean =>
    id === own.id || logs.some((log) => log.id === id && log.last.index > 0);
  const leader = logs.find((log) => log.ledTerm === term && sameIds(log.voters, own.voters));
  if (leader !== undefined && hasQuorum(state.config, hasLog)) {
    return { type: 'markTail', term: term + unseenTerms, last: leader.last };
  }
  return askForBarrier('tailUnconfirmed', missing);
}

/** Rule 3. */
function checkOwnDisk(state: StartState, answers: Answers, elapsedMs: number): Step {
  const { peers, isPeerLoading } = answers;
  const silent = silentVoters(state, peers);
  const hasMajority = hasQuorum(state.config, (id) => !silent.includes(id));
  const timeoutMs = loadingTimeoutMs[hasMajority ? 'withMajority' : 'without'];
  if (isPeerLoading && elapsedMs < timeoutMs) return { type: 'wait', reason: null };
  // Followers can commit an entry before their leader has written it. Each later leader must have
  // that entry anyway (§5.4), so this prevents no election.
  const [position] = peers
    .flatMap(({ missing }) => missing ?? [])
    .sort((a, b) => b.index - a.index);
  return position === undefined ? { type: 'takePart' } : { type: 'markLost', position };
}

function askForBarrier(
  type: Exclude<Waiting['type'], 'severalHistories'>,
  missing: readonly NodeId[],
): Step {
  return { type: 'askForBarrier', reason: { type, missing } };
}

export function leads({ standing }: Peer): boolean {
  return standing?.phase === 'leading';
}

/** Also those of a joint consensus. */
export function votersOf(config: ClusterConfig): NodeId[] {
  return uniqueNodes({ ...config, nonVoters: [] });
}

function otherVoters({ id, config }: StartState): NodeId[] {
  return votersOf(config).filter((voter) => voter !== id);
}

function silentVoters(state: StartState, peers: readonly Peer[]): NodeId[] {
  return otherVoters(state).filter((voter) => !peers.some(({ id }) => id === voter));
}

function newestTerm({ term }: StartState, peers: readonly Peer[]): Term {
  return Math.max(term, ...peers.map((peer) => peer.term));
}
