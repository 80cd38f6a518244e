/** What gives a cluster another history, or could do so. */
import { isDeepStrictEqual } from 'node:util';
import type { Cluster, Member } from './cluster.js';
import { Folder } from './disk.js';
import { folderPath, sharedPath } from './files.js';
import { add, resync, rxraft, verdict } from './operator.js';
import type { Code, Program } from './program.js';
import { codeOf } from './program.js';

const backupPath = `${sharedPath}/backup`;

/** Resolves with a function that makes the checks for a cluster from this backup. */
export async function backUp(cluster: Cluster): Promise<() => Program> {
  const { program } = cluster;
  const { applied } = program.operations;
  const addresses = cluster.shuffled().map(({ address }) => address);
  await rxraft(
    cluster,
    cluster.any(),
    'backup',
    backupPath,
    '--force',
    '--nodes',
    addresses.join(),
  );
  return () => program.branch(applied);
}

export function restore(cluster: Cluster, member: Member): Promise<void> {
  member.folder = new Folder();
  return rxraft(
    cluster,
    member,
    'restore',
    backupPath,
    '--data',
    folderPath,
    '--id',
    member.id,
    '--cluster',
    cluster.name,
  );
}

/** The first start can be cut short. */
export async function startAlone(cluster: Cluster, member: Member): Promise<void> {
  cluster.members = [member];
  cluster.updateOptions(member);
  cluster.start(member);
  if (cluster.random.chance(0.5)) return;
  await cluster.wait(cluster.random.next() * cluster.random.oneOf(50, 500));
  await cluster.down(member);
  cluster.start(member);
}

async function takeLock(cluster: Cluster): Promise<void> {
  const { token } = cluster.recipes;
  await cluster.recover();
  await cluster.until('the lock has a new holder', () => cluster.recipes.token > token);
}

/** Adds nodes again, on empty disks. */
export async function regrow(cluster: Cluster, others: readonly Member[]): Promise<void> {
  for (const each of others) {
    each.folder = new Folder();
    await add(cluster, each);
  }
  cluster.updateOptions(...cluster.members);
}

/** All nodes but one are lost: under load, or at rest with a known state. */
async function recoverOne(cluster: Cluster): Promise<void> {
  const member = cluster.any();
  const others = cluster.others(member);
  const isAtRest = cluster.random.chance(0.5);
  if (isAtRest) await cluster.pause();
  else if (cluster.random.chance(0.5)) cluster.isolate(member);
  await cluster.wait(500);
  const [before, count] = [member.running?.state, member.count];
  await cluster.down(...cluster.members);
  cluster.heal();
  cluster.branch(cluster.program.branch(count), 'restored');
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
  await cluster.elected();
  const after = await cluster.run(
    async () => member.running?.read((state) => state),
    member.process,
  );
  cluster.hold(!isAtRest || isDeepStrictEqual(after, before), 'recover changes the state');
  await takeLock(cluster);
  await regrow(cluster, others);
}

/** One backup is restored again and again, and each of these clusters has some leaders. */
async function restoreAgain(cluster: Cluster): Promise<void> {
  const { members, random } = cluster;
  const restored = await backUp(cluster);
  for (let count = random.between(2, 3); count > 0; count -= 1) {
    for (let starts = random.below(3); starts > 0; starts -= 1) {
      await cluster.down(await cluster.elected());
      await takeLock(cluster);
    }
    await cluster.down(...cluster.members);
    const member = random.pick(members) as Member;
    cluster.branch(restored(), 'restored');
    await restore(cluster, member);
    await startAlone(cluster, member);
    await takeLock(cluster);
  }
  await regrow(
    cluster,
    members.filter((each) => !cluster.members.includes(each)),
  );
}

/** Each node gets the backup, and starts as usual. They may refuse, but must not differ. */
async function restoreEverywhere(cluster: Cluster): Promise<void> {
  const { members, random } = cluster;
  const restored = await backUp(cluster);
  await cluster.down(...members);
  cluster.branch(restored(), 'restored');
  for (const each of members) await restore(cluster, each);
  cluster.updateOptions(...members);
  for (const each of cluster.shuffled()) {
    each.joins = false;
    cluster.start(each);
    each.expectedError = /restore/;
    await cluster.wait(random.oneOf(0, 0, 2000));
  }
  await cluster.wait(4000);
  await cluster.down(...members);
  const member = cluster.any();
  const others = cluster.others(member);
  cluster.branch(restored(), 'restored');
  await restore(cluster, member);
  await startAlone(cluster, member);
  await regrow(cluster, others);
}

/**
 * The cluster is founded again under its name. The observer returns when the new log is longer
 * than the old one. Then a node starts on its disk from the old cluster.
 */
async function rebuild(cluster: Cluster): Promise<void> {
  const { members, program } = cluster;
  const member = cluster.any();
  const { folder } = member;
  await cluster.down(...members);
  cluster.branch(program.branch(0), 'founded');
  cluster.updateOptions(...members);
  for (const each of members) Object.assign(each, { folder: new Folder(), joins: false });
  cluster.sockets.isCut = (from, to) => [from, to].includes(cluster.system.operator);
  for (const each of members) cluster.start(each);
  await cluster.applied(cluster.random.oneOf(1, 150, 150), members);
  await cluster.recover();
  await cluster.wait(3000);
  await cluster.down(member);
  const own = member.folder;
  member.folder = folder;
  cluster.start(member, {}, program);
  member.expectedError = /cluster|history/;
  await cluster.wait(3000);
  await cluster.serves('the new cluster serves', cluster.others(member));
  await cluster.down(member);
  member.folder = own;
}

/** Nodes restart with a reducer that treats old commands differently, under the same version. */
async function editReducer(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  await cluster.pause();
  const edited = cluster.shuffled().slice(0, random.oneOf(1, Infinity));
  const { version, running } = cluster.any();
  const before = running?.state;
  const { reducer } = codeOf(version);
  const edit = random.oneOf<Code['reducer']>(
    () => {
      throw new TypeError('a field is missing');
    },
    (state) => ({ state, result: null }),
    (state, command, at) => reducer({ ...state, chain: state.chain + 1 }, command, at),
  );
  // The recipes send commands of their own, also while the clients pause.
  const lastIndex = Math.max(...cluster.members.map(({ status }) => status?.appliedIndex ?? 0));
  let hasNewCommands = false;
  const editOfOld: Code['reducer'] = (state, command, at) => {
    hasNewCommands ||= at.index > lastIndex;
    return (at.index > lastIndex ? reducer : edit)(state, command, at);
  };
  const compared = (state: typeof before): unknown =>
    hasNewCommands ? [state?.count, state?.chain] : state;
  // A power loss can erase what the node has noted about the commands of its last seconds.
  for (const each of edited) cluster.end(each, random.oneOf('kill', 'stop'));
  await cluster.ended(...edited);
  for (const each of edited) {
    cluster.start(each, { reducer: editOfOld });
    each.expectedError = /version/;
  }
  await cluster.wait(4000);
  for (const { id, running: node, process } of edited) {
    if (node === null || !process.isAlive) continue;
    const state = await cluster.run(() => node.read((each) => each).catch(() => before), process);
    cluster.hold(
      isDeepStrictEqual(compared(state), compared(before)),
      `${id} serves the state of an edited reducer`,
    );
  }
  await cluster.down(...edited);
}

async function resyncOne(cluster: Cluster): Promise<void> {
  const member = cluster.any();
  await cluster.down(member);
  await resync(cluster, member);
  cluster.start(member);
  await cluster.wait(cluster.random.next() * 1000);
  await cluster.down(member);
}

/**
 * All nodes but one return to old snapshots of their machines, which no rule can prevent. The node
 * with the lost writes must keep them, and report that.
 */
export async function breakSafety(cluster: Cluster): Promise<void> {
  const witness = cluster.any();
  const others = cluster.others(witness);
  await cluster.pause();
  const { applied } = cluster.program.operations;
  const copies = others.map(({ folder }) => folder.copy());
  cluster.hasClients = true;
  await cluster.applied(40, cluster.members);
  await cluster.pause();
  const { count } = witness;
  cluster.isolate(witness);
  for (const [at, each] of others.entries()) {
    cluster.end(each, 'kill');
    each.folder = copies[at] as Folder;
  }
  cluster.branch(cluster.program.branch(applied), 'founded');
  for (const each of others) cluster.start(each);
  await cluster.serves('the old copies serve', others);
  if (cluster.random.chance(0.7)) await cluster.ask({ type: 'snapshot' }, ...others);
  cluster.heal();
  await cluster.wait(8000);
  cluster.hold(witness.count === count, `${witness.id} gives up committed entries`);
  cluster.hold(
    (await verdict(cluster)).includes('committed entries'),
    'the status hides lost writes',
  );
  await cluster.down(witness);
  await resync(cluster, witness);
}

export const restores = {
  'a recovery from one node': recoverOne,
  'several restores of one backup': restoreAgain,
  'a restore on every node': restoreEverywhere,
  'a cluster that is founded again': rebuild,
  'an edited reducer': editReducer,
  'a resync': resyncOne,
};
