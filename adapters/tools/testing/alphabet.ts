/**
 * Short names for inputs, messages and actions, so that tests of the core read as diagrams.
 *
 *     const { persisted, preVote, received, timedOut, vote } = alphabet;
 *     const inputs = {
 *       t: timedOut, p: persisted(2), g: received(preVote('b', 0)), v: received(vote('b', 1)),
 *     };
 *     hot('-tgpv-', inputs).pipe(raft({ id: 'a', initialVoters: ['a', 'b', 'c'] }));
 *
 * Nodes are called a, b, c …; the node under test is a. Logs are written as in the paper, by the
 * terms of their entries: `logOf(1, 1, 2)` has entries of terms 1, 1 and 2 at the indexes 1, 2 and
 * 3. The first entry is the configuration {a, b, c}, the first entry of each later term the no-op
 * entry of its leader, and every other one a command named after its position, such as '1.2'.
 *
 * In a diagram a group such as `(CP)` takes one frame per character: four.
 */
import type {
  Action,
  AppendEntriesCall,
  AppendEntriesReply,
  ClusterConfig,
  DropReason,
  Input,
  LogEntries,
  LogPosition,
  Message,
  PreVoteCall,
  PreVoteReply,
  RaftConfig,
  Refusal,
  RemovalNotice,
  RequestVoteCall,
  RequestVoteReply,
  Role,
  Snapshot,
  TimeoutNow,
  Trial,
} from '../../../lib/index.js';
import { clusterOf, origin } from '../../../lib/index.js';

type TestInput = Input<string, string>;
type TestAction = Action<string, string>;
type Config = RaftConfig<string, string>;

// Positions, logs and configurations.

export const abc = clusterOf(['a', 'b', 'c']);

export const at = (term: number, index: number): LogPosition => ({ term, index });

/** The entries after a position, by their terms. */
export function entriesAfter(
  prevPosition: LogPosition,
  terms: readonly number[],
  config: ClusterConfig = abc,
): LogEntries<string> {
  const positions = terms.map((term, slot) => at(term, prevPosition.index + 1 + slot));
  const begins = positions.filter(
    ({ term }, slot) => term > (terms[slot - 1] ?? prevPosition.term),
  );
  const commands = positions.map((position) =>
    position.index === 1 || begins.includes(position)
      ? undefined
      : `${position.term}.${position.index}`,
  );
  return {
    prevPosition,
    length: terms.length,
    terms: begins.map(({ index, term }) => ({ index, term })),
    configs: positions.filter(({ index }) => index === 1).map(({ index }) => ({ index, config })),
    commands: commands.some((command) => command !== undefined) ? commands : null,
  };
}

export const logOf = (...terms: readonly number[]): LogEntries<string> =>
  entriesAfter(origin, terms);

/** Commands after a position, in its term. */
export function commandsAfter(prevPosition: LogPosition, commands: string[]): LogEntries<string> {
  return { prevPosition, length: commands.length, terms: [], configs: [], commands };
}

export const snapshotAt = (
  position: LogPosition,
  config: ClusterConfig = abc,
  data = 'state',
): Snapshot<string> => ({ position, config, data });

/** A restarted node with this log, by default in the term of its last entry. */
export function restarted(terms: readonly number[], config: Partial<Config> = {}): Config {
  return { id: 'a', currentTerm: terms.at(-1) ?? 0, entries: logOf(...terms), ...config };
}

/** A node of a new cluster. */
export function pristine(voters = ['a', 'b', 'c'], config: Partial<Config> = {}): Config {
  return { id: 'a', initialVoters: voters, ...config };
}

// Inputs.

export const timedOut = { type: 'timedOut' } as const;
export const minimumElapsed = { type: 'minimumElapsed' } as const;
/** The answer to the first pre-vote, which makes the node a candidate. */
export const preVoted: TestInput = {
  type: 'received',
  message: { type: 'preVoteReply', from: 'b', term: 0, round: 1 },
};
export const persisted = (sequence: number): TestInput => ({ type: 'persisted', sequence });
export const received = (message: Message<string>): TestInput => ({ type: 'received', message });
export const readRequested = (reads: number): TestInput => ({ type: 'readRequested', reads });

export function proposed(proposal: number, ...commands: readonly string[]): TestInput {
  return { type: 'proposed', proposal, commands };
}

/** Commands that have succeeded at this place of the log. */
export function proposedAt(
  proposal: number,
  trial: Trial,
  ...commands: readonly string[]
): TestInput {
  return { type: 'proposed', proposal, commands, trial };
}

export function trialsBegun(initialDigest?: number): TestInput {
  return { type: 'trialsBegun', ...(initialDigest !== undefined && { initialDigest }) };
}

export function configProposed(proposal: number, config: ClusterConfig): TestInput {
  return { type: 'configProposed', proposal, config };
}

export function transferLeadership(proposal: number, target: string | null = null): TestInput {
  return { type: 'transferLeadership', proposal, target };
}

export function snapshotTaken(index: number, data = 'state'): TestInput {
  return { type: 'snapshotTaken', index, data };
}

export function snapshotReceived(
  from: string,
  term: number,
  snapshot: Snapshot<string>,
): TestInput {
  return { type: 'snapshotReceived', from, term, snapshot };
}

// Messages.

export function preVoteCall(
  from: string,
  term: number,
  lastPosition: LogPosition,
  round = 1,
): PreVoteCall {
  return { type: 'preVoteCall', from, term, round, lastPosition };
}

export function preVote(from: string, term: number, round = 1): PreVoteReply {
  return { type: 'preVoteReply', from, term, round };
}

export function voteCall(
  from: string,
  term: number,
  lastPosition: LogPosition,
  isTransfer = false,
): RequestVoteCall {
  return { type: 'requestVoteCall', from, term, isTransfer, lastPosition };
}

export function vote(from: string, term: number, voteGranted = true): RequestVoteReply {
  return { type: 'requestVoteReply', from, term, voteGranted };
}

export function call(
  from: string,
  term: number,
  {
    round = 1,
    prev = origin,
    terms = [] as readonly number[],
    entries = entriesAfter(prev, terms),
    commit = 0,
    triedAfter = undefined as number | undefined,
    initialDigest = undefined as number | undefined,
  } = {},
): AppendEntriesCall<string> {
  return {
    type: 'appendEntriesCall',
    from,
    term,
    round,
    commitIndex: commit,
    entries,
    ...(triedAfter !== undefined && { triedAfter }),
    ...(initialDigest !== undefined && { initialDigest }),
  };
}

export function reply(
  from: string,
  term: number,
  { round = 1, last = origin, refused = false, generation = 0, priority = 1 } = {},
): AppendEntriesReply {
  const lastPosition = last;
  return {
    type: 'appendEntriesReply',
    from,
    term,
    round,
    generation,
    priority,
    refused,
    lastPosition,
  };
}

export function removalNotice(from: string, term: number, position: LogPosition): RemovalNotice {
  return { type: 'removalNotice', from, term, position };
}

export function timeoutNow(from: string, term: number): TimeoutNow {
  return { type: 'timeoutNow', from, term };
}

// Actions.

export const timer = (role: Role): TestAction => ({ type: 'setElectionTimeout', role });
export const apply = (entries: LogEntries<string>): TestAction => ({ type: 'apply', entries });
export const committed = (commitIndex: number): TestAction => ({ type: 'committed', commitIndex });

/** `vote` is [currentTerm, votedFor], and `triedAfter` if the node has one. */
export function persist(
  sequence: number,
  what: {
    vote?: readonly [number, string | null, number?];
    entries?: LogEntries<string>;
    snapshot?: Snapshot<string>;
  },
): TestAction {
  const { vote: saved, entries = null, snapshot = null } = what;
  const hardState =
    saved === undefined
      ? null
      : {
          currentTerm: saved[0],
          votedFor: saved[1],
          ...(saved[2] !== undefined && { triedAfter: saved[2] }),
        };
  return { type: 'persist', sequence, hardState, entries, snapshot };
}

export function send(to: string, message: Message<string>): TestAction {
  return { type: 'sendMessage', to, message };
}

export function broadcast(to: readonly string[], message: Message<string>): TestAction {
  return { type: 'broadcastMessage', to, message };
}

export function roleChanged(role: Role, currentTerm: number, leaderId: string | null): TestAction {
  return { type: 'roleChanged', role, currentTerm, leaderId };
}

export function configChanged(config: ClusterConfig, index: number): TestAction {
  return { type: 'configChanged', config, index };
}

export function accepted(proposal: number, firstPosition: LogPosition): TestAction {
  return { type: 'accepted', proposal, firstPosition };
}

export function rejected(
  proposal: number,
  reason: Refusal,
  leader: string | null = null,
): TestAction {
  return { type: 'rejected', proposal, reason, leaderId: leader };
}

export function transferred(proposal: number, leaderId: string): TestAction {
  return { type: 'transferred', proposal, leaderId };
}

export function readReady(reads: readonly number[], index: number): TestAction {
  return { type: 'readReady', reads, index };
}

export function readRefused(
  reads: readonly number[],
  reason: Refusal,
  leaderId: string | null = null,
): TestAction {
  return { type: 'readRefused', reads, reason, leaderId };
}

export function dropped(from: string | null, reason: DropReason): TestAction {
  return { type: 'dropped', from, reason };
}
