/** What operators do to a cluster under load. Each change begins with three nodes that work. */
import type { Cluster, Member } from './cluster.js';
import { Folder } from './disk.js';

function shuffled(cluster: Cluster): readonly [Member, Member, Member] {
  return cluster.shuffled() as [Member, Member, Member];
}

/** Sometimes from a snapshot, and sometimes from the log. */
async function restart(cluster: Cluster, ...members: readonly Member[]): Promise<void> {
  if (cluster.random.chance(0.4)) await cluster.ask({ type: 'snapshot' }, ...members);
  await cluster.down(...members);
  await cluster.wait(cluster.random.oneOf(0, 100, 1500));
  await cluster.recover();
}

/** One node after the other, with a roll-back before the switch, and one that is too late. */
async function upgrade(cluster: Cluster): Promise<void> {
  const [first, second, last] = shuffled(cluster);
  const [old, next] = [first.version, first.version + 1];
  const deploy = (member: Member, version: number): Promise<void> => {
    member.version = version;
    return restart(cluster, member);
  };
  await deploy(first, next);
  await deploy(second, next);
  await deploy(last, old);
  await deploy(first, old);
  await deploy(last, next);
  await deploy(first, next);
  await activated(cluster);
  if (cluster.random.chance(0.5)) await cluster.ask({ type: 'snapshot' }, first);
  await cluster.down(first);
  first.version = old;
  cluster.start(first);
  first.expectedError = new RegExp(`needs version ${next}`);
  await cluster.ended(first);
  first.version = next;
  await restart(cluster, second, last);
}

/** All nodes at once, first with a `migrate` that throws. They apply the old log again. */
async function upgradeAll(cluster: Cluster): Promise<void> {
  const { members } = cluster;
  const migrate = (state: { readonly count: number; readonly inner: { version: number } }) => {
    if (state.count > 0) throw new Error('a bug');
    return { ...state, inner: { ...state.inner, version: state.inner.version + 1 } } as never;
  };
  await cluster.down(...members);
  for (const member of members) {
    member.version += 1;
    cluster.start(member, { migrate });
  }
  await cluster.wait(2500);
  await restart(cluster, ...members);
  await activated(cluster);
}

function activated(cluster: Cluster): Promise<void> {
  const isActive = ({ status, version }: Member): boolean => status?.version === version;
  return cluster.until('the new version is active', () => cluster.members.every(isActive));
}

export function giveNewAddress(member: Member): void {
  const address = member.address.replace(/\d+$/, (port) => `${Number(port) + 1}`);
  member.nodes = { ...member.nodes, [member.id]: address };
}

/** Waits until the leader has logged a move. */
async function logAddress(cluster: Cluster): Promise<void> {
  await cluster.recover();
  await cluster.wait(200);
  await cluster.recover();
}

/** Each node gets only its own new address. At the end, only the disks have those of the others. */
async function move(cluster: Cluster): Promise<void> {
  for (const member of shuffled(cluster)) {
    giveNewAddress(member);
    await restart(cluster, member);
    await logAddress(cluster);
  }
  await restart(cluster, ...cluster.members);
}

/** The options have the new addresses, and the disks the old ones. Nodes may swap addresses. */
async function moveAll(cluster: Cluster): Promise<void> {
  const { members, random } = cluster;
  if (random.chance(0.5)) members.forEach(giveNewAddress);
  const addresses = shuffled(cluster).map(({ address }) => address);
  const nodes = Object.fromEntries(members.map(({ id }, at) => [id, addresses[at] ?? '']));
  for (const member of members) {
    member.nodes = nodes;
    // The files are copied to new machines.
    member.folder.inode += 1;
  }
  await restart(cluster, ...members);
}

/**
 * Two nodes commit entries. One loses them with its disk, and then reaches only the third node: if
 * these two elect a leader, the entries are lost (G11).
 */
async function replaceDisk(cluster: Cluster, by: 'empty' | 'old' | 'copied'): Promise<void> {
  const [member, complete, behind] = shuffled(cluster);
  const folder = by === 'empty' ? new Folder() : member.folder.copy();
  if (by === 'copied') folder.inode += 1;
  // The third node can only recognize a copy from before the last start.
  if (by === 'old') await restart(cluster, member);
  cluster.isolate(behind);
  await cluster.applied(10, [member, complete]);
  cluster.end(member, 'kill');
  cluster.note(`${member.id} gets its ${by} disk, and reaches only ${behind.id}`);
  member.folder = folder;
  cluster.isolate(complete);
  for (let starts = 0; starts < 2; starts += 1) {
    await cluster.down(member);
    cluster.start(member);
    await cluster.wait(3000);
  }
}

/**
 * The same with a copy from the current run, such as the snapshot of a virtual machine. Only the
 * leader can recognize it. It restarts before that, and is lost afterwards.
 */
async function rollBackDisk(cluster: Cluster): Promise<void> {
  await cluster.wait(1000);
  const leader = cluster.leader ?? cluster.any();
  const member = cluster.any(leader);
  const behind = cluster.any(leader, member);
  const folder = member.folder.copy();
  cluster.isolate(behind);
  await cluster.applied(10, [member, leader]);
  await cluster.wait(300);
  for (const each of cluster.members) cluster.end(each, 'kill');
  member.folder = folder;
  cluster.start(leader);
  await cluster.wait(2000);
  cluster.start(member);
  await cluster.wait(4500);
  const waits = member.status?.term === 0;
  cluster.hold(waits, `(G11) ${member.id} takes part with a copy of its disk`);
  cluster.isolate(leader);
  cluster.start(behind);
  await cluster.wait(3000);
}

/** The leader returns on such a copy. Its only follower is lost right after the start. */
async function rollBackLeader(cluster: Cluster): Promise<void> {
  await cluster.wait(1000);
  const leader = cluster.leader ?? cluster.any();
  const complete = cluster.any(leader);
  const folder = leader.folder.copy();
  cluster.isolate(cluster.any(leader, complete));
  await cluster.applied(10, [leader, complete]);
  cluster.end(leader, 'kill');
  leader.folder = folder;
  cluster.start(leader);
  await cluster.until('the node takes part', () => (leader.status?.term ?? 0) > 0);
  cluster.isolate(complete);
  await cluster.wait(4000);
}

/**
 * A node on an empty disk is a non-voter until it has caught up, also if the leader changes or an
 * operator brings its own disk back meanwhile.
 */
async function rejoin(cluster: Cluster, then: 'catch up' | 'new leader' | 'own disk') {
  const member = cluster.any();
  const others = cluster.others(member);
  const isNonVoter = ({ status }: Member): boolean =>
    status?.config.nonVoters.includes(member.id) ?? false;
  const { folder } = member;
  await cluster.down(member);
  member.folder = new Folder();
  cluster.start(member);
  await cluster.until('the node is a non-voter', () => others.some(isNonVoter));
  const demotedAt = Math.max(...others.map(({ status }) => status?.commitIndex ?? 0));
  if (then === 'new leader') cluster.end(cluster.leader ?? cluster.any(member), 'kill');
  if (then === 'own disk') {
    await cluster.down(member);
    member.folder = folder;
  }
  for (const each of cluster.members) cluster.start(each);
  // Its own disk can return just before the leader admits the empty one. A supervisor restarts it.
  const supervisor = setInterval(() => {
    cluster.start(member);
    if (then === 'own disk') member.expectedError = /another process has replaced/;
  }, 5);
  await cluster.until('the others have the change', () => others.every(isNonVoter));
  await cluster.until('the node becomes a voter', () =>
    others.some((each) => each.status?.role === 'leader' && !isNonVoter(each)),
  );
  clearInterval(supervisor);
  const hasData = (member.status?.appliedIndex ?? 0) >= demotedAt;
  cluster.hold(hasData, `${member.id} becomes a voter before it has caught up`);
}

/** A node's request for a barrier arrives when it has its own disk again, and is needed. */
async function askLate(cluster: Cluster): Promise<void> {
  const [member, other, lost] = shuffled(cluster);
  await cluster.ask({ type: 'transfer', to: other.id }, other);
  await cluster.down(lost);
  await cluster.applied(1, [member, other]);
  await cluster.ask({ type: 'barrier', id: member.id }, other);
  await cluster.applied(10, [member, other]);
}

/** The other nodes repeat the requests that are under way, so none of theirs fails. */
async function replaceLeader(cluster: Cluster, how: 'kill' | 'stop' | 'transfer'): Promise<void> {
  const { program, system } = cluster;
  // Lets earlier requests end, and the nodes connect.
  await cluster.wait(1000);
  const leader = cluster.leader ?? cluster.any();
  const others = cluster.others(leader);
  const senders = [...others, ...others, ...others];
  const answers: boolean[] = [];
  for (const { process, running } of senders) {
    const write = async () => answers.push(running !== null && (await program.write(running)));
    system.after(process, 0, () => void write());
  }
  const { applied } = program.operations;
  if (cluster.random.chance(0.5)) await cluster.wait(cluster.random.next() * 10);
  else await cluster.until('a command is applied', () => program.operations.applied > applied);
  if (how === 'transfer') await cluster.ask({ type: 'transfer', to: null }, leader);
  else cluster.end(leader, how);
  const hasLeader = (): boolean => others.some(({ status }) => status?.role === 'leader');
  // Less than an election timeout.
  if (how !== 'kill') await cluster.until('another node takes over', hasLeader, 350);
  await cluster.until('the requests end', () => answers.length === senders.length);
  cluster.hold(answers.every(Boolean), `a ${how} fails a request`);
  if (how === 'stop') await cluster.ended(leader);
}

/** A node of a higher priority takes over, but not while it stops. */
async function prefer(cluster: Cluster): Promise<void> {
  const member = cluster.any();
  member.priority = 2;
  await restart(cluster, member);
  await cluster.until('the preferred node leads', () => cluster.leader === member);
  await cluster.wait(1000);
  const term = member.status?.term ?? 0;
  cluster.end(member, 'stop');
  await cluster.ended(member);
  const { operations } = cluster.program;
  const { applied } = operations;
  await cluster.until(
    'the next leader accepts commands',
    () => operations.applied > applied + 1,
    600,
  );
  cluster.hold(cluster.leader?.status?.term === term + 1, 'a stop needs two elections');
  member.priority = 1;
}

/** A node that never leads has the newest entries, and the only other node with them is lost. */
async function neverLead(cluster: Cluster): Promise<void> {
  const [member, complete, behind] = shuffled(cluster);
  member.priority = 'never';
  await restart(cluster, member);
  await cluster.ask({ type: 'transfer', to: member.id }, member);
  await cluster.ask({ type: 'transfer', to: complete.id }, member);
  await cluster.until('the transfer succeeds', () => cluster.leader === complete);
  cluster.isolate(behind);
  await cluster.applied(10, [member, complete]);
  cluster.isolate(complete);
  await cluster.wait(8000);
  // What the manual advises.
  await cluster.down(member);
  member.priority = 0;
  cluster.start(member);
  await cluster.until('another node takes over', () => behind.status?.role === 'leader');
  member.priority = 1;
  await restart(cluster, member);
}

/** A node that can't be a candidate gets a new address while it reaches no other node. */
async function moveUnseen(cluster: Cluster, who: 'never leads' | 'non-voter'): Promise<void> {
  const member = cluster.any(cluster.leader);
  if (who === 'never leads') member.priority = 'never';
  else {
    await cluster.ask({ type: 'barrier', id: member.id }, member);
    await cluster.until('the node is a non-voter', () => member.status?.config.voters.length === 2);
  }
  await cluster.wait(20);
  cluster.end(member, 'kill');
  giveNewAddress(member);
  cluster.isolate(member);
  cluster.start(member);
  await cluster.wait(4000);
  await logAddress(cluster);
  member.priority = 1;
  await restart(cluster, member);
}

/** Faults that do not wait for each other, during an upgrade and the move of one node. */
async function overlap(cluster: Cluster): Promise<void> {
  const { members, random, sockets } = cluster;
  const moved = cluster.any();
  giveNewAddress(moved);
  for (const member of members) member.version += 1;
  for (let count = 0; count < 30; count += 1) {
    const member = cluster.any();
    await random.oneOf<() => unknown>(
      () => cluster.down(member),
      () => sockets.reset(member.process),
      () => (random.chance(1 / 3) ? cluster.isolate(member) : cluster.heal()),
      () => cluster.ask({ type: 'snapshot' }, member),
      () => cluster.ask({ type: 'transfer', to: member.id }, member),
    )();
    cluster.start(cluster.any());
    await cluster.wait(random.next() * random.oneOf(20, 600));
  }
  await restart(cluster, ...members);
  await activated(cluster);
  await logAddress(cluster);
}

export const changes = {
  'a rolling upgrade': upgrade,
  'an upgrade of all nodes': upgradeAll,
  'a rolling move': move,
  'a move of all nodes': moveAll,
  'an empty disk': (cluster) => replaceDisk(cluster, 'empty'),
  'an old disk': (cluster) => replaceDisk(cluster, 'old'),
  'an old copy of the files': (cluster) => replaceDisk(cluster, 'copied'),
  'a return as a non-voter': (cluster) => rejoin(cluster, 'catch up'),
  'a change of leader while a node is a non-voter': (cluster) => rejoin(cluster, 'new leader'),
  'a volume that is mounted late': (cluster) => rejoin(cluster, 'own disk'),
  'a late request for a barrier': askLate,
  'a disk that was rolled back': rollBackDisk,
  'a leader that was rolled back': rollBackLeader,
  'a kill of the leader': (cluster) => replaceLeader(cluster, 'kill'),
  'a stop of the leader': (cluster) => replaceLeader(cluster, 'stop'),
  'a transfer': (cluster) => replaceLeader(cluster, 'transfer'),
  'a preferred leader': prefer,
  'a node that never leads': neverLead,
  'a move of a node that never leads': (cluster) => moveUnseen(cluster, 'never leads'),
  'a move of a non-voter': (cluster) => moveUnseen(cluster, 'non-voter'),
  'overlapping faults': overlap,
} satisfies Record<string, (cluster: Cluster) => Promise<void>>;
