/** Faults of the file of records. Each checks whether the node resumes from it, or rebuilds it. */
import { recordsFileName } from '../../../adapters/storage/disk/records-file.js';
import { headId } from '../../../adapters/data/store/disk/pages.js';
import type { Member } from './cluster.js';
import type { Database } from './database.js';
import { damages, databaseIn } from './database.js';
import { Folder, systemError } from './disk.js';
import { folderPath } from './files.js';
import { resumeWork, resync, rxraft } from './operator.js';
import { regrow, startAlone } from './restores.js';
import type { WorkloadCluster } from './workload.js';
import { workloadFaults } from './workload.js';

type Fault = (cluster: WorkloadCluster, member: Member) => Promise<void>;

const rebuildsOf = ({ warnings }: Member): string[] =>
  warnings.filter((text) => text.includes('rebuilds'));

/** A snapshot of the leader replaces the file, too. */
const installsOf = ({ events }: Member): number =>
  events.filter(({ type }) => type === 'snapshotInstalled').length;

/** Waits until the file of a running node is complete. */
async function fileOf(cluster: WorkloadCluster, member: Member): Promise<Database> {
  await cluster.applied(1, [member]);
  const hasHead = (): boolean => databaseIn(member.folder)?.pages.has(headId) === true;
  await cluster.until('the node commits its file', hasHead);
  return databaseIn(member.folder) as Database;
}

/** Gives the fault a node on disk, often the leader. No node changes its kind meanwhile. */
function onDisk(fault: Fault): (cluster: WorkloadCluster) => Promise<void> {
  return async (cluster) => {
    const member = cluster.random.oneOf(cluster.leader, undefined) ?? cluster.any();
    cluster.changesKinds = false;
    if (!member.onDisk) {
      await cluster.down(member);
      member.onDisk = true;
      await cluster.recover();
    }
    // An earlier fault can leave a damaged file, or a deletion that a power loss would undo.
    if (databaseIn(member.folder)?.wasDamaged) await deleteFile(cluster, member);
    member.folder.sync();
    await fault(cluster, member);
    cluster.changesKinds = true;
  };
}

/** Starts a stopped node with this file, which it must reject for this reason. */
async function rejects(
  cluster: WorkloadCluster,
  member: Member,
  file: Database | null,
  reason: RegExp,
): Promise<void> {
  if (file === null) member.folder.files.delete(recordsFileName);
  else member.folder.files.set(recordsFileName, file);
  await cluster.recover();
  const said = rebuildsOf(member).join();
  cluster.hold(reason.test(said), `${member.id} warns "${said}", and not ${String(reason)}`);
  cluster.hold(databaseIn(member.folder) !== file, `${member.id} keeps a wrong file`);
}

/** Only the snapshot of a leader can be newer than the file, until the node has loaded it. */
const resume: Fault = async (cluster, member) => {
  for (const how of ['kill', 'stop', 'power loss'] as const) {
    for (let round = 0, hasResumed = false; !hasResumed; round += 1) {
      cluster.hold(round < 50, `${member.id} never resumes after a ${how}`);
      const file = await fileOf(cluster, member);
      const installs = installsOf(member);
      await cluster.wait(cluster.random.next() * 1000);
      if (how === 'power loss') await cluster.ask({ type: 'snapshot' }, member);
      cluster.end(member, how);
      await cluster.ended(member);
      const mayRebuild = installsOf(member) > installs;
      await cluster.recover();
      cluster.hold(mayRebuild || rebuildsOf(member).length === 0, `a ${how} needs a rebuild`);
      hasResumed = databaseIn(member.folder) === file;
    }
  }
};

const changeKind: Fault = async (cluster, member) => {
  for (const isOnDisk of [false, true]) {
    await cluster.down(member);
    member.onDisk = isOnDisk;
    await cluster.recover();
  }
  await fileOf(cluster, member);
};

const deleteFile: Fault = async (cluster, member) => {
  await cluster.down(member);
  await rejects(cluster, member, null, /is missing/);
};

/** The log may still continue the copy at first, but not after a snapshot. */
const putOldCopy: Fault = async (cluster, member) => {
  const copy = (await fileOf(cluster, member)).copy();
  await cluster.applied(3, [member]);
  await cluster.down(member);
  member.folder.files.set(recordsFileName, copy.copy());
  await cluster.recover();
  await cluster.ask({ type: 'snapshot' }, member);
  await cluster.down(member);
  await rejects(cluster, member, copy, /is older/);
};

/** The file of another node has entries that this one has not got yet. */
const putNewerCopy: Fault = async (cluster, member) => {
  const behind = cluster.any(member);
  await cluster.down(behind);
  await cluster.wait(1500);
  await cluster.applied(10, [member]);
  await cluster.ask({ type: 'snapshot' }, member);
  behind.onDisk = true;
  await rejects(cluster, behind, (await fileOf(cluster, member)).copy(), /the log lacks/);
};

const damageHead: Fault = async (cluster, member) => {
  const file = await fileOf(cluster, member);
  await cluster.down(member);
  file.damage(headId, cluster.random.oneOf('flipped', 'missing', 'unreadable'), cluster.random);
  await rejects(cluster, member, file, /is (damaged|missing)/);
};

/** Damages more and more pages, until the node reads one. A write repairs a page. */
async function damagePages(
  cluster: WorkloadCluster,
  member: Member,
  isStopped: boolean,
): Promise<void> {
  const { random, system } = cluster;
  const damage = random.oneOf(...damages);
  for (let round = 0; ; round += 1) {
    cluster.hold(round < 50, `${member.id} reads no damaged page`);
    const file = await fileOf(cluster, member);
    if (isStopped) await cluster.down(member);
    const before = isStopped ? 0 : rebuildsOf(member).length;
    const share = random.oneOf(0.1, 0.3, 1) + round / 5;
    const ids = file.usedIds.filter(() => random.chance(share));
    cluster.note(`${damage} pages of ${member.id}: ${ids.join()}`);
    for (const id of ids) file.damage(id, damage, random);
    file.damagedReads = 0;
    cluster.start(member);
    const end = system.now + random.oneOf(0, 1500, 1500);
    await cluster.until('time passes', () => file.damagedReads > 0 || system.now >= end);
    if (file.damagedReads === 0) await cluster.ask({ type: 'snapshot' }, member);
    // All pages may be in the cache.
    isStopped ||= round > 1;
    if (file.damagedReads === 0) continue;
    return cluster.hold(rebuildsOf(member).length > before, `${member.id} uses a ${damage} page`);
  }
}

const damageStopped: Fault = (cluster, member) => damagePages(cluster, member, true);

const damageLeader: Fault = async (cluster, member) => {
  await cluster.ask({ type: 'transfer', to: member.id }, member);
  await damagePages(cluster, member, false);
};

/** The rebuild meets another fault. */
const disturbRebuild: Fault = async (cluster, member) => {
  const { random, files } = cluster;
  await damagePages(cluster, member, false);
  await cluster.wait(random.next() * random.oneOf(2, 20) * files.maxCallMs);
  await random.oneOf<() => unknown>(
    () => cluster.down(member),
    () => cluster.ask({ type: 'snapshot' }, member),
    () => cluster.ask({ type: 'transfer', to: member.id }, member),
    async () => {
      files.hanging.set(member.folder, /read|remove/);
      if (random.chance(0.5)) cluster.isolate(member);
      await cluster.wait(2000);
      await cluster.ask({ type: 'snapshot' }, ...cluster.others(member));
    },
  )();
};

/** The node may still read its old file while it begins to load the snapshot of a leader. */
const damageDuringLoad: Fault = async (cluster, member) => {
  const { files, random } = cluster;
  const file = await fileOf(cluster, member);
  const others = cluster.others(member);
  cluster.partition([member], others);
  await cluster.applied(10, others);
  await cluster.ask({ type: 'snapshot' }, ...others);
  cluster.sockets.reset(member.process);
  cluster.heal();
  files.onCall = ({ id, type, name }) => {
    if (id !== member.id || type !== 'read' || !name.startsWith('snapshot-')) return;
    files.onCall = () => undefined;
    files.hanging.set(member.folder, /read/);
    for (const page of file.usedIds) file.damage(page, 'flipped', random);
  };
  await cluster.wait(3000);
  files.onCall = () => undefined;
};

/** The file is durable as soon as the node has loaded the snapshot of a leader. */
const losePowerAfterLoad: Fault = async (cluster, member) => {
  const others = cluster.others(member);
  await cluster.down(member);
  await cluster.applied(10, others);
  await cluster.ask({ type: 'snapshot' }, ...others);
  cluster.start(member);
  await cluster.applied(1, [member]);
  const applied = member.status?.appliedIndex ?? 0;
  await cluster.wait(200);
  cluster.end(member, 'power loss');
  await cluster.ended(member);
  const hasNewer = member.events.some(
    (event) => event.type === 'snapshotInstalled' && event.index > applied,
  );
  await cluster.recover();
  cluster.hold(hasNewer || rebuildsOf(member).length === 0, `${member.id} loads a snapshot twice`);
};

/** The node ends with the reason, also during a rebuild. */
const fillDisk: Fault = async (cluster, member) => {
  if (cluster.random.chance(0.3)) await damagePages(cluster, member, false);
  member.expectedError = /no space left/;
  cluster.files.onCall = ({ id, type, name }) => {
    if (id === member.id && type === 'write' && name === recordsFileName)
      throw systemError('ENOSPC');
  };
  await cluster.ended(member);
  cluster.files.onCall = () => undefined;
};

const resyncNode: Fault = async (cluster, member) => {
  await cluster.down(member);
  await resync(cluster, member);
  cluster.hold(databaseIn(member.folder) === undefined, 'resync leaves the file');
  await cluster.recover();
};

const recoverNode: Fault = async (cluster, member) => {
  const others = cluster.others(member);
  const workload = cluster.workload.branch();
  // The checks expect the present state before the first command that the recovery applies.
  await cluster.applied(1, [member]);
  await cluster.ask({ type: 'snapshot' }, member);
  const file = await fileOf(cluster, member);
  await cluster.beginHistory(workload);
  cluster.branch(cluster.program, 'restored');
  await rxraft(
    cluster,
    member,
    'recover',
    '--data',
    folderPath,
    '--cluster',
    cluster.name,
    '--yes',
  );
  await startAlone(cluster, member);
  if (workload.needsResume) await resumeWork(cluster);
  await regrow(cluster, others);
  cluster.hold(databaseIn(member.folder) !== file, 'recover leaves the file');
};

const putFileAfterRestore: Fault = async (cluster, member) => {
  const file = await fileOf(cluster, member);
  await workloadFaults['a restore'](cluster);
  await cluster.down(member);
  await rejects(cluster, member, file, /rebuilds/);
};

/** Founds the cluster again, until its log has the position of a file from the last founding. */
const putForeignFile: Fault = async (cluster, member) => {
  const { members, snapshotEntries } = cluster;
  const found = async (): Promise<void> => {
    await cluster.beginHistory(cluster.workloadOf(cluster));
    for (const each of members) Object.assign(each, { folder: new Folder(), joins: false });
    await cluster.recover();
  };
  cluster.snapshotEntries = 10_000;
  for (let round = 0, isFound = false; !isFound; round += 1) {
    cluster.hold(round < 20, 'no two clusters have the same position');
    await found();
    await cluster.ask({ type: 'snapshot' }, member);
    const file = (await fileOf(cluster, member)).copy();
    const index = member.status?.appliedIndex ?? 0;
    await found();
    await cluster.until('the log grows', () => (member.status?.appliedIndex ?? 0) > index);
    await cluster.down(member);
    await rejects(cluster, member, file, /rebuilds/);
    isFound = rebuildsOf(member).join().includes('another cluster');
  }
  cluster.snapshotEntries = snapshotEntries;
};

/** The new program of an app has one more index. The node ends while it fills or drops that. */
export const changeIndex = onDisk(async (cluster, member) => {
  const { random, files } = cluster;
  for (const version of [2, 1, random.oneOf(1, 2), 2]) {
    await cluster.down(member);
    member.version = version;
    cluster.start(member);
    await cluster.until('the node has a state', () => (member.status?.appliedIndex ?? 0) > 0);
    await cluster.wait(random.next() * random.oneOf(files.maxCallMs, 50, 1200));
  }
});

/** These need no second node. */
export const fileFaults = {
  'starts from the file': onDisk(resume),
  'a change of kind': onDisk(changeKind),
  'a deleted file': onDisk(deleteFile),
  'an old copy of the file': onDisk(putOldCopy),
  'a damaged head': onDisk(damageHead),
  'damaged pages of a stopped node': onDisk(damageStopped),
  'damaged pages of the leader': onDisk(damageLeader),
  'a fault during a rebuild': onDisk(disturbRebuild),
  'a full disk': onDisk(fillDisk),
};

export const clusterFaults = {
  'damage while a snapshot is loaded': onDisk(damageDuringLoad),
  'a power loss after a snapshot is loaded': onDisk(losePowerAfterLoad),
  'a recovery': onDisk(recoverNode),
};

export const historyFaults = {
  'a file that is ahead of the log': onDisk(putNewerCopy),
  'a file from before a restore': onDisk(putFileAfterRestore),
  'a file of another cluster': onDisk(putForeignFile),
  'a resync': onDisk(resyncNode),
};
