/** Checks appended entries, and messages about them (§5.3). */
import type { MessageOf } from './elections.js';
import { onBriefLeader } from './elections.js';
import type { Config, Entries, LineOf } from './line.js';
import { sameConfig } from './line.js';
import type { Entry } from './model-log.js';
import { entriesOf } from './model-log.js';
import type { ModelNode } from './model-node.js';
import { hold } from './rules.js';
import type { World } from './world.js';

export function onAppend(world: World, node: ModelNode, { entries }: LineOf<'append'>): void {
  const { id, log } = node;
  const { after, list } = entries;
  hold(log.termAt(after.index) === after.term, 'logMatching', `${id} appends after a gap`);
  // A node that joins drops the configuration that it has written itself.
  const dropsOwn = after.index === 0 && log.last.index === 1 && log.last.term === 0;
  hold(list.length > 0 || dropsOwn, 'truncation', `${id} cuts its log and appends nothing`);
  if (dropsOwn) log.cutAfter(0);
  else if (after.index < log.last.index) cut(node, entries);
  for (const entry of entriesOf(entries)) {
    const before = log.last;
    const isOwn = checkOrigin(world, node, entry);
    world.checkEntry(before.index + 1, before.term, entry);
    if (isOwn) checkChange(world, node, entry);
    log.push(entry);
  }
  node.onLogChanged();
}

function cut(node: ModelNode, { after, list }: Entries): void {
  const { id, log, commit, role } = node;
  const what = `${id} cuts its log after index ${after.index}`;
  hold(role !== 'leader', 'leaderAppendOnly', what);
  hold(after.index >= commit, 'truncation', `${what}, and has committed ${commit}`);
  const index = after.index + 1;
  const term = log.termAt(index);
  const terms = [list[0]?.[0], ...(node.offered.get(index) ?? [])];
  hold(
    terms.some((each) => each !== term),
    'truncation',
    `${what} without a conflict`,
  );
  log.cutAfter(after.index);
}

/** Whether this node has created the entry as a leader. Otherwise a leader must have sent it. */
function checkOrigin(world: World, node: ModelNode, { term, content }: Entry): boolean {
  const { id, log, role } = node;
  const index = log.last.index + 1;
  const what = `${id} appends entry ${index} of term ${term}`;
  hold(term >= log.last.term && term <= node.term, 'logMatching', `${what} in ${node.term}`);
  // All initial voters create the first configuration by themselves.
  if (index === 1 && term === 0) return false;
  if (!world.leaders.has(term) && content === null) onBriefLeader(world, node, term);
  const isLeaders = world.leaders.get(term) === id;
  hold(role !== 'leader' || term === node.term, 'leaderAppendOnly', `${what} as a leader`);
  if (isLeaders && !world.knows({ term, index })) return true;
  hold(world.knows({ term, index }), 'origin', `${what}, which no leader wrote`);
  const wasOffered = node.offered.get(index)?.has(term) ?? false;
  hold(wasOffered, 'origin', `${what}, which it was not sent`);
  return false;
}

/** Before a membership change, the last change and an entry of the term must be committed. */
function checkChange(world: World, node: ModelNode, { content }: Entry): void {
  if (content === null || typeof content === 'string') return;
  const { id, log } = node;
  const what = `${id} changes the members to ${JSON.stringify(content)}`;
  const before = log.latestConfigIndex;
  const isOver = world.couldHaveCommitted(node, before);
  hold(isOver, 'membership', `${what} before the change at ${before} is committed`);
  const hasOwn =
    log.termAt(node.commit) === node.ledTerm || world.couldHaveCommitted(node, node.commit + 1);
  hold(hasOwn, 'membership', `${what} before an entry of its term is committed`);
  const from = log.latestConfig;
  hold(isStep(from, content), 'membership', `${what} from ${JSON.stringify(from)} in one step`);
}

function isStep(from: Config, to: Config): boolean {
  if (from.newVoters.length > 0) {
    return sameConfig(to, { ...from, voters: from.newVoters, newVoters: [] });
  }
  // A single voter may become a non-voter (thesis §4.1).
  const demoted = from.voters.find((id) => to.nonVoters.includes(id));
  if (demoted !== undefined) {
    const voters = from.voters.filter((id) => id !== demoted);
    return sameConfig(to, { voters, newVoters: [], nonVoters: to.nonVoters });
  }
  return (
    to.voters.length > 0 && sameConfig({ ...to, newVoters: [], nonVoters: from.nonVoters }, from)
  );
}

export function onCallSent(
  world: World,
  node: ModelNode,
  call: MessageOf<'appendEntriesCall'>,
): void {
  const { id, log } = node;
  const { term, entries, commitIndex } = call;
  const isLeader = node.role === 'leader' && world.leaders.get(term) === id;
  hold(isLeader, 'sender', `${id} calls as a ${node.role} of term ${term}`);
  hold(commitIndex <= node.commit, 'commitment', `${id} sends the commit index ${commitIndex}`);
  checkContents(world, entries);
  let { index } = entries.after;
  hold(log.has(entries.after), 'logMatching', `${id} sends entries after one that it lacks`);
  for (const entry of entriesOf(entries)) {
    index += 1;
    const has = log.has({ term: entry.term, index });
    hold(has, 'logMatching', `${id} sends entry ${index}, which it lacks`);
  }
}

/** The entries must be the same as everywhere with this index and term. */
export function checkContents(world: World, { after, list }: Entries): void {
  let { index, term } = after;
  for (const [next, content] of list) {
    index += 1;
    world.checkEntry(index, term, { term: next, content });
    term = next;
  }
}

export function onCallReceived(node: ModelNode, call: MessageOf<'appendEntriesCall'>): void {
  const { from, round, entries } = call;
  node.rounds.set(from, Math.max(node.rounds.get(from) ?? 0, round));
  let { index } = entries.after;
  for (const [term] of entries.list) {
    index += 1;
    if (index <= node.applied) continue;
    const terms = node.offered.get(index);
    if (terms === undefined) node.offered.set(index, new Set([term]));
    else terms.add(term);
  }
}

/** An acknowledged entry must be durable here, and must be the leader's. */
export function onReplySent(
  world: World,
  node: ModelNode,
  to: readonly string[],
  reply: MessageOf<'appendEntriesReply'>,
): void {
  const { id, log, disk } = node;
  const { term, lastPosition, refused, round, generation } = reply;
  hold(generation === node.run, 'sender', `${id} answers as run ${generation} in ${node.run}`);
  for (const leaderId of to) {
    const known = node.rounds.get(leaderId) ?? 0;
    hold(round <= known, 'delivery', `${id} answers call ${round}, which it did not receive`);
    if (refused || lastPosition.index === 0) continue;
    const what = `${id} acknowledges ${JSON.stringify(lastPosition)}`;
    const isDurable = disk.log.has(lastPosition) && lastPosition.index <= disk.log.last.index;
    hold(isDurable, 'durability', `${what} before it is on its disk`);
    hold(log.has(lastPosition), 'acknowledgement', `${what}, which is not in its log`);
    const isLeader = world.leaders.get(term) === leaderId;
    hold(isLeader, 'acknowledgement', `${what} to ${leaderId}, who does not lead in ${term}`);
    const leader = world.nodes.get(leaderId);
    if (leader?.role !== 'leader' || leader.term !== term) continue;
    const isLeaders = leader.log.has(lastPosition);
    hold(isLeaders, 'acknowledgement', `${what}, which ${leaderId} has not`);
  }
}

/** A removal notice must refer to a committed configuration without the node. */
export function onNoticeSent(
  world: World,
  node: ModelNode,
  to: readonly string[],
  { position }: MessageOf<'removalNotice'>,
): void {
  const { id, log, role } = node;
  const what = `${id} sends a removal notice to ${to.join()}`;
  hold(role === 'leader', 'sender', `${what} as a ${role}`);
  hold(log.has(position), 'membership', `${what} for an entry it lacks`);
  const isCommitted = world.couldHaveCommitted(node, position.index);
  hold(isCommitted, 'membership', `${what} that is not committed`);
  if (position.index < log.base.position.index) return;
  const { voters, newVoters, nonVoters } = log.configAt(position.index);
  const members = [...voters, ...newVoters, ...nonVoters];
  hold(!to.some((each) => members.includes(each)), 'membership', `${what}, and it is a member`);
}
