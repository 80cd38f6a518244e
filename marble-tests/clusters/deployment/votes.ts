/** Faults after which a node must not count in a quorum, or a majority must serve without it. */
import type { Cluster, Member } from './cluster.js';
import { endOfData, flipBit, Folder } from './disk.js';
import { add, remove, resync, testVerdict } from './operator.js';

/** A smallest majority, which has `member`, and the other nodes. */
function split(cluster: Cluster, member = cluster.any()) {
  const rest = cluster.shuffled().filter((each) => each !== member);
  const partners = rest.splice(0, cluster.members.length >> 1);
  return { member, partners, majority: [member, ...partners], minority: rest };
}

function copyOf({ folder }: Member): Folder {
  return Object.assign(folder.copy(), { inode: folder.inode + 1 });
}

/**
 * A node is replaced on an empty disk or a copy while its process is frozen or cut off. The
 * successor acknowledges writes. Then the old process reaches the nodes that lack them.
 */
async function wakeReplaced(cluster: Cluster): Promise<void> {
  const { random, system } = cluster;
  const { member: old, partners, minority } = split(cluster);
  if (random.chance(0.7)) cluster.freeze(old);
  else cluster.isolate(old);
  const successor = cluster.replace(old, random.oneOf('same address', 'new address'));
  if (random.chance(0.25)) successor.folder = copyOf(old);
  // Of five nodes, one can miss the replacement.
  const absent = minority.slice(1, random.between(1, 2));
  await cluster.down(...absent);
  cluster.start(successor);
  await cluster.voting(cluster.members.filter((each) => !absent.includes(each)));
  await cluster.wait(random.oneOf(0, 1000));
  if (random.chance(0.5)) await cluster.down(...minority);
  cluster.partition([successor, ...partners], minority, [old]);
  await cluster.applied(10, [successor, ...partners]);
  if (random.chance(0.5)) await cluster.down(...partners);
  cluster.partition([successor, ...partners], [old, ...minority]);
  system.thaw(old.process);
  for (const each of minority) cluster.start(each);
  await cluster.wait(6000);
  await cluster.recover();
}

/** The same with a copy that lacks nothing, and that starts before the others have a leader. */
async function wakeOriginal(cluster: Cluster): Promise<void> {
  await cluster.pause();
  const { member: old, partners, minority } = split(cluster, await cluster.elected());
  cluster.freeze(old);
  const successor = cluster.replace(old, 'same address');
  successor.folder = copyOf(old);
  if (cluster.random.chance(0.5)) await cluster.down(...partners, ...minority);
  for (const each of cluster.members) cluster.start(each);
  await cluster.wait(500);
  cluster.hasClients = true;
  await cluster.voting(cluster.members);
  cluster.partition([successor, ...partners], [old, ...minority]);
  cluster.system.thaw(old.process);
  await cluster.until('the original is refused, and ends', () => !old.process.isAlive, 20_000);
}

/**
 * The old process wakes up at any moment of its replacement, and links fail. One of them may end.
 */
async function wakeEarly(cluster: Cluster): Promise<void> {
  const { random, system } = cluster;
  const old = cluster.any();
  cluster.freeze(old);
  const successor = cluster.replace(old, random.oneOf('same address', 'new address'));
  cluster.start(successor);
  successor.expectedError = old.expectedError;
  if (random.chance(0.5)) await cluster.wait(random.next() * 3000);
  else
    await cluster.until(
      'the node is a non-voter',
      () => cluster.leader?.status?.config.nonVoters.includes(old.id) === true,
    );
  await cluster.wait(random.next() * random.oneOf(10, 200));
  system.thaw(old.process);
  for (let count = 0; count < 3; count += 1) {
    const { majority, minority } = split(cluster, successor);
    cluster.partition(majority, [old, ...minority]);
    await cluster.wait(random.next() * 3000);
  }
  cluster.end(old, 'kill');
}

/** One bit of the last acknowledged write flips. The node then reaches only nodes without it. */
async function damageLastRecord(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  const { member, partners, majority, minority } = split(cluster);
  await cluster.pause();
  cluster.partition(majority, minority);
  await cluster.serves('a majority serves', [random.oneOf(member, ...partners)]);
  await cluster.wait(random.oneOf(0, 0, 0, 200));
  for (const each of majority) cluster.end(each, random.oneOf('kill', 'power loss'));
  const segments = member.folder.names(/^log-/).map((name) => member.folder.get(name).bytes);
  const bytes = segments.filter((each) => each.includes('rxl')).at(-1) as Buffer;
  flipBit(bytes, random.between(bytes.lastIndexOf('rxl'), endOfData(bytes) - 1), random.below(8));
  cluster.partition([member, ...minority], partners);
  cluster.hasClients = true;
  // The second start finds a log without damage.
  for (const ms of [random.next() * random.oneOf(200, 3000), 4000]) {
    await cluster.down(member);
    cluster.start(member);
    member.expectedError = /StoreError/;
    await cluster.wait(ms);
  }
  if (!member.process.isAlive) await resync(cluster, member);
}

/** Each machine lasts until its next write to the log, so that all of them can tear one. */
function cutPower(cluster: Cluster, members: readonly Member[]): Promise<void> {
  const { time, random } = cluster.system;
  const end = time.now + random.oneOf(30, 300);
  const isWriting = ({ folder }: Member): boolean =>
    folder.names(/^log-/).some((name) => !folder.get(name).isSynced);
  return cluster.until('the power fails', () => {
    const running = members.filter(({ process }) => process.isAlive);
    for (const each of running) {
      if (isWriting(each) || time.now > end) cluster.end(each, 'power loss');
    }
    return running.length === 0;
  });
}

/** The power of all nodes fails during writes, and again while they start. */
async function blackOut(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  for (let count = random.between(1, 4); count > 0; count -= 1) {
    await cutPower(cluster, cluster.members);
    for (const each of cluster.shuffled()) {
      cluster.start(each);
      await cluster.wait(random.next() * random.oneOf(0, 500));
    }
    if (random.chance(0.5)) await cluster.recover();
  }
}

/** The same while a node returns on an empty disk or with a torn write. */
async function blackOutInReturn(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  const member = cluster.any();
  await cutPower(cluster, [member]);
  if (random.chance(0.6)) member.folder = new Folder();
  cluster.start(member);
  await cluster.wait(random.next() * random.oneOf(200, 1000));
  await blackOut(cluster);
}

/** A follower needs the snapshot of the leader, in which a bit has flipped. */
async function damageLeaderSnapshot(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  const behind = cluster.any(await cluster.elected());
  await cutPower(cluster, [behind]);
  await cluster.applied(20, cluster.others(behind));
  await cluster.pause();
  await cluster.ask({ type: 'snapshot' }, ...cluster.others(behind));
  const leader = await cluster.elected();
  for (const name of leader.folder.names(/^snapshot-\w+$/)) {
    const { bytes } = leader.folder.get(name);
    flipBit(bytes, random.below(bytes.length), random.below(8));
  }
  leader.expectedError = /StoreError/;
  cluster.start(behind);
  const { applied } = cluster.program.operations;
  await cluster.until('the follower catches up', () => behind.count >= applied, 20_000);
  await cluster.wait(2000);
  await testVerdict(cluster);
  await cluster.down(leader);
  await resync(cluster, leader);
}

/** New nodes replace old ones while a member is down. Then that member is needed. */
async function missChange(cluster: Cluster): Promise<void> {
  const { member, partners } = split(cluster);
  cluster.end(member, 'kill');
  const added: Member[] = [];
  for (const old of partners) {
    added.push(await add(cluster));
    await remove(cluster, old);
  }
  await cluster.applied(5, cluster.others(member));
  for (const each of cluster.others(member)) cluster.end(each, 'kill');
  const majority = cluster.shuffled().filter((each) => each === member || added.includes(each));
  for (const each of majority) {
    cluster.start(each);
    await cluster.wait(cluster.random.oneOf(0, 1000));
  }
  await cluster.serves('a majority serves, of which one has missed a change', majority);
  cluster.updateOptions(...cluster.members);
}

/** The disks of a minority hang, from their start on or later. Another node restarts. */
async function hangDisks(cluster: Cluster): Promise<void> {
  const { random, files } = cluster;
  const { member, majority, minority } = split(cluster);
  for (const each of minority) {
    if (random.chance(0.7)) cluster.end(each, 'kill');
    files.hanging.set(each.folder, random.oneOf(/write|sync/, /read/, /./));
    cluster.start(each);
  }
  await cluster.serves('a majority with good disks serves', majority);
  cluster.end(member, 'kill');
  cluster.start(member);
  await cluster.serves('a node starts beside a hanging disk', [member], 8000);
  await cluster.wait(6000);
  await testVerdict(cluster);
}

/** A follower needs the snapshot of a leader whose reads hang. */
async function hangReads(cluster: Cluster): Promise<void> {
  const behind = cluster.any(await cluster.elected());
  cluster.end(behind, 'kill');
  await cluster.applied(20, cluster.others(behind));
  await cluster.pause();
  await cluster.ask({ type: 'snapshot' }, ...cluster.others(behind));
  cluster.files.hanging.set((await cluster.elected()).folder, /read/);
  cluster.start(behind);
  const { applied } = cluster.program.operations;
  await cluster.until('the follower catches up', () => behind.count >= applied, 20_000);
}

/** The names of dead nodes take seconds to fail. Another node restarts. */
async function slowLookups(cluster: Cluster): Promise<void> {
  const { member, majority, minority } = split(cluster);
  for (const dead of minority)
    cluster.sockets.names.slowMs.set(dead.host, cluster.random.oneOf(5000, 10_000, 20_000));
  await cluster.down(...minority);
  await cluster.pause();
  await cluster.wait(30_000);
  cluster.end(member, 'kill');
  cluster.start(member);
  await cluster.serves('a majority serves beside a slow lookup', majority, 10_000);
}

/** A disk is lost at any moment of a change of members. */
async function loseDiskInChange(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  const member = cluster.any();
  const loseDisk = (): void => {
    cluster.end(member, 'kill');
    member.folder = new Folder();
    cluster.updateOptions(member);
    cluster.start(member);
  };
  const grows = cluster.members.length === 3;
  setTimeout(loseDisk, (grows ? 200 : 0) + random.next() * random.oneOf(50, 500));
  await (grows ? add(cluster) : remove(cluster, cluster.any(member)));
  await cluster.wait(700);
  cluster.updateOptions(...cluster.members);
}

/** Faults of processes, links and disks that do not wait for each other. One disk is lost. */
async function storm(cluster: Cluster): Promise<void> {
  const { random, system, files, sockets } = cluster;
  const lossAt = random.below(40);
  for (let count = 0; count < 40; count += 1) {
    const { member, majority, minority } = split(cluster);
    if (count === lossAt) {
      cluster.note(`${member.id} loses its disk`);
      cluster.end(member, 'kill');
      member.folder = new Folder();
    }
    await random.oneOf<() => unknown>(
      // After a torn write, a node may need entries that only the lost disk had.
      () => count >= lossAt && cutPower(cluster, random.oneOf([member], majority)),
      () => cluster.end(member, 'kill'),
      () => cluster.freeze(member),
      () => files.hanging.set(member.folder, /write|sync/),
      () => sockets.reset(member.process),
      () => cluster.partition(majority, minority),
      () => cluster.cutLinks(),
      () => cluster.heal(),
      () => cluster.heal(),
    )();
    cluster.start(cluster.any());
    system.thaw(cluster.any().process);
    await cluster.wait(random.next() * random.oneOf(20, 1500));
  }
  await cluster.recover();
  await testVerdict(cluster);
}

export const votes = {
  'a replaced node that wakes up': wakeReplaced,
  'an original that wakes up beside its copy': wakeOriginal,
  'a node that wakes up during its replacement': wakeEarly,
  'a damaged last record': damageLastRecord,
  'a power loss of all nodes': blackOut,
  'a power loss while a node returns': blackOutInReturn,
  'a damaged snapshot of the leader': damageLeaderSnapshot,
  'a member that has missed a change': missChange,
  'hanging disks': hangDisks,
  'a leader whose reads hang': hangReads,
  'slow lookups': slowLookups,
  'a lost disk during a change of members': loseDiskInChange,
  'freezes, partitions and a lost disk': storm,
};
