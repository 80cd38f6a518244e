/** Checks terms, votes and roles (§5.1, §5.2, §5.4.1). */
import type { LineOf, Message } from './line.js';
import { comparePlaces } from './line.js';
import type { ModelNode } from './model-node.js';
import { hold } from './rules.js';
import type { World } from './world.js';
import { isQuorum, isVoter } from './world.js';

type Become = LineOf<'becomeFollower' | 'becomeCandidate' | 'becomeLeader'>;

export function onRole(world: World, node: ModelNode, line: Become): void {
  const { role, term } = line;
  const was = node.role;
  hold(term >= node.term, 'term', `${node.id} goes from term ${node.term} to ${term}`);
  const isNew = term > node.term;
  if (isNew) node.vote = line.event === 'becomeCandidate' ? node.id : null;
  node.role = role;
  node.term = term;
  if (isNew) node.onNewTerm();
  if (line.event === 'becomeCandidate') {
    hold(role === 'candidate' && isNew, 'candidacy', `${node.id} in term ${term} again`);
    const hasAll = comparePlaces(node.log.last, node.lost) >= 0;
    hold(hasAll, 'upToDate', `${node.id} stands without what it has lost`);
    const names = `${node.id} stands for term ${term}, and names ${line.leader ?? ''}`;
    hold(line.leader === null, 'candidacy', names);
    checkPreVotes(node);
  } else if (line.event === 'becomeLeader') {
    hold(role === 'leader' && line.leader === node.id, 'state', `the role of ${node.id}`);
    onLeader(world, node, was === 'candidate' && !isNew);
  } else {
    hold(role === 'follower', 'state', `the role of ${node.id}`);
    const known = world.leaders.get(term) ?? 'no node';
    const names = `${node.id} follows ${line.leader ?? ''} in term ${term}, which ${known} leads`;
    hold(line.leader === null || line.leader === known, 'oneLeader', names);
  }
}

/** Checks that a new candidate has the pre-votes of a quorum (thesis §9.6). */
function checkPreVotes({ id, term, log, preVotes, timeoutNowTerm }: ModelNode): void {
  // It creates the cluster, or its leader has asked it to take over (§3.10).
  if (log.last.index === 0 || timeoutNowTerm === term - 1) return;
  const isWilling = (each: string): boolean => each === id || preVotes.has(each);
  const message = `${id} stands with the pre-votes of ${[...preVotes].join()}`;
  hold(isQuorum(log.latestConfig, isWilling), 'preVote', message);
}

export function onPreVoteCallSent(node: ModelNode, call: MessageOf<'preVoteCall'>): void {
  const { id, log } = node;
  hold(node.role !== 'leader', 'sender', `${id} asks for pre-votes as a leader`);
  // A node that creates the cluster asks before it writes the first configuration.
  const last = log.last.index === 0 ? { term: 0, index: 1 } : log.last;
  const isOwn = comparePlaces(last, call.lastPosition) === 0;
  hold(isOwn, 'upToDate', `${id} asks for pre-votes with another log than its own`);
  if (call.round !== node.preVoteRound) node.preVotes = new Set();
  node.preVoteRound = call.round;
}

export function onPreVoteReplySent(
  node: ModelNode,
  to: readonly string[],
  { round }: MessageOf<'preVoteReply'>,
): void {
  const message = `${node.id} gives its pre-vote to ${to.join()}`;
  hold(node.role !== 'leader', 'sender', `${message} as a leader`);
  const asked = node.preAsked.get(to.join());
  hold(asked?.round === round, 'delivery', `${message}, who did not ask in round ${round}`);
  const isUpToDate = comparePlaces(asked.last, asked.least) >= 0;
  hold(isUpToDate, 'upToDate', `${message}, and has more`);
}

export function onPreVoteReceived(
  node: ModelNode,
  message: MessageOf<'preVoteCall' | 'preVoteReply'>,
): void {
  const { from, round } = message;
  if (message.type === 'preVoteCall') {
    node.preAsked.set(from, { round, last: message.lastPosition, least: node.last });
  } else if (round === node.preVoteRound) {
    node.preVotes.add(from);
  }
}

export function onTimeoutNowSent({ id, role, applied, log }: ModelNode): void {
  hold(role === 'leader', 'sender', `${id} asks for a successor as a ${role}`);
  const isMember = isVoter(log.latestConfig, id);
  const what = `${id} asks for a successor with entries that are not applied`;
  hold(!isMember || applied === log.last.index, 'transfer', what);
}

function onLeader(world: World, node: ModelNode, wasCandidate: boolean): void {
  const { id, term } = node;
  const other = world.leaders.get(term);
  hold(other === undefined, 'oneLeader', `${other ?? ''} and ${id} lead in term ${term}`);
  hold(wasCandidate, 'candidacy', `${id} leads in term ${term} without having asked for votes`);
  hold(isDurable(node, id), 'durability', `${id} counts its own vote before it is on its disk`);
  const votes = new Set(node.grantsTerm === term ? node.grants : []).add(id);
  const { latestConfig } = node.log;
  hold(
    isQuorum(latestConfig, (each) => votes.has(each)),
    'voteQuorum',
    `${id} leads in term ${term} by ${[...votes].join()} of ${JSON.stringify(latestConfig)}`,
  );
  world.onElected(term, id);
  node.ledTerm = term;
  world.checkCompleteness(node);
}

/**
 * The node has won an election and stepped down within one turn, without reporting it. The votes
 * that it received and the first entry of its term show this.
 */
export function onBriefLeader(world: World, node: ModelNode, term: number): void {
  const { id, disk, log } = node;
  const votes = new Set(node.grantsTerm === term ? node.grants : []).add(id);
  const isCandidate = disk.term === term && disk.vote === id;
  if (!isCandidate || !isQuorum(log.latestConfig, (each) => votes.has(each))) return;
  world.onElected(term, id);
  node.ledTerm = term;
  world.checkCompleteness(node);
}

function isDurable({ disk, term }: ModelNode, vote: string): boolean {
  return disk.term === term && disk.vote === vote;
}

export function onVoteCallSent(node: ModelNode, call: MessageOf<'requestVoteCall'>): void {
  const { id, log, commit } = node;
  const { term, lastPosition, isTransfer } = call;
  const mayDepose = !isTransfer || node.timeoutNowTerm === term - 1;
  hold(mayDepose, 'transfer', `${id} asks for votes against a leader that did not ask for it`);
  hold(node.role === 'candidate', 'sender', `${id} asks for votes as a ${node.role}`);
  hold(isDurable(node, id), 'durability', `${id} asks for votes before its own is on its disk`);
  hold(
    comparePlaces(log.last, lastPosition) === 0 && node.disk.log.has(lastPosition),
    'upToDate',
    `${id} in term ${term} shows another log than its own`,
  );
  // A removed voter may be a candidate until its removal is committed (thesis §4.2.2).
  const isLeaving = log.latestConfigIndex > commit && isVoter(log.previousConfig, id);
  hold(isVoter(log.latestConfig, id) || isLeaving, 'candidacy', `${id} is no voter`);
}

export function onVoteReplySent(
  node: ModelNode,
  to: readonly string[],
  reply: MessageOf<'requestVoteReply'>,
): void {
  if (!reply.voteGranted) return;
  const { id, vote, term } = node;
  const [candidate, ...others] = to;
  const message = `${id} votes for ${to.join()} in term ${term}`;
  hold(vote === candidate && others.length === 0, 'oneVote', `${message}, and for ${vote ?? ''}`);
  hold(isDurable(node, vote), 'durability', `${message} before that is on its disk`);
}

export function onVoteReceived(
  node: ModelNode,
  message: MessageOf<'requestVoteCall' | 'requestVoteReply'>,
): void {
  const { from, term } = message;
  if (message.type === 'requestVoteCall') {
    const { lastPosition: last } = message;
    const key = `${from}/${term}`;
    const isOld = term < node.term || node.asked.has(key);
    if (!isOld) node.asked.set(key, { term, last, least: node.last });
    return;
  }
  if (!message.voteGranted || term < node.grantsTerm) return;
  if (term > node.grantsTerm) node.grants = new Set();
  node.grantsTerm = term;
  node.grants.add(from);
}

/** The node writes a term and a vote. */
export function onHardState(world: World, node: ModelNode, line: LineOf<'persist'>): void {
  const { id } = node;
  const { term, vote, isJoining = false } = line;
  hold(term === node.term, 'term', `${id} writes term ${term} in term ${node.term}`);
  const isFree = node.vote === null || node.vote === vote;
  hold(isFree, 'oneVote', `${id} writes ${vote ?? 'no vote'} over ${node.vote ?? ''} in ${term}`);
  const isNew = vote !== null && vote !== id && node.vote === null;
  // A node without entries of a leader can catch up within one turn.
  const mayJoin = node.isJoining || node.disk.log.last.term === 0;
  node.vote = vote;
  node.isJoining = isJoining;
  if (!isNew || (mayJoin && vote === world.leaders.get(term))) return;
  const asked = node.asked.get(`${vote}/${term}`);
  hold(asked !== undefined, 'delivery', `${id} votes for ${vote}, who did not ask in term ${term}`);
  hold(
    comparePlaces(asked.last, asked.least) >= 0,
    'upToDate',
    `${id} votes for ${vote} of log ${JSON.stringify(asked.last)}, and has more`,
  );
}

export type MessageOf<T extends Message['type']> = Extract<Message, { type: T }>;
