/** What an operator does with the command line. */
import http from 'node:http';
import net from 'node:net';
import { Command } from 'commander';
import { addBackupCommands } from '../../../adapters/tools/cli/restore/backup-commands.js';
import { clusterReport } from '../../../adapters/tools/cli/cluster/status.js';
import type { MembershipChange } from '../../../adapters/node/replica/protocol.js';
// The commands load these on demand, which must not draw random numbers of a run.
import '../../../adapters/tools/cli/restore/restore.js';
import '../../../adapters/node/server/recovery.js';
import '../../../adapters/tools/cli/restore/resync.js';
import type { Cluster, Member } from './cluster.js';
import { folderPath } from './files.js';
import { Process } from './system.js';

/** Runs `rxraft backup`, `restore`, `recover` or `resync` on the machine of a node. */
export async function rxraft(
  cluster: Cluster,
  member: Member,
  ...words: readonly string[]
): Promise<void> {
  cluster.note(`${member.machine}: rxraft ${words.join(' ')}`);
  const program = new Command().exitOverride();
  addBackupCommands(program);
  const own = new Process('rxraft', member.machine, member.folder);
  const unmute = cluster.system.replace(process.stdout, { write: () => true });
  own.loadsModules = words[0] !== 'backup';
  const parse = () =>
    program.parseAsync(words, { from: 'user' }).finally(() => (own.isAlive = false));
  await cluster.run(parse, own).finally(unmute);
}

export function resync(cluster: Cluster, member: Member): Promise<void> {
  return rxraft(cluster, member, 'resync', '--data', folderPath);
}

/** Sends what `rxraft resume` sends, until it is done. */
export async function resumeWork(cluster: Cluster): Promise<void> {
  for (let attempts = 0; ; attempts += 1) {
    cluster.hold(attempts < 20, '(L) no success: resume');
    const { address, host } = await cluster.elected();
    const createConnection = () => net.connect({ host, port: Number(address.split(':')[1]) });
    const headers = { 'content-type': 'application/json' };
    const send = () =>
      new Promise((resolve) => {
        http
          .request(`http://${address}/app`, { method: 'POST', headers, createConnection })
          .on('response', (response) => resolve(response.resume().statusCode))
          .on('error', resolve)
          .end(JSON.stringify({ type: 'resume' }));
      });
    if ((await cluster.run(send)) === 200) return;
    await cluster.wait(500);
  }
}

export async function verdict(cluster: Cluster): Promise<string> {
  const report = await cluster.run(() =>
    clusterReport(cluster.members.map(({ address }) => address)),
  );
  cluster.note(`status: ${report.verdict}`);
  return report.verdict;
}

/** Kills as many nodes as `rxraft status` says the cluster survives. The others must serve. */
export async function testVerdict(cluster: Cluster): Promise<void> {
  const [claim, count] = /survives the loss of (\d+)/.exec(await verdict(cluster)) ?? [];
  if (claim === undefined) return;
  const running = cluster.shuffled().filter(({ process }) => process.isAlive);
  for (const each of running.slice(0, Number(count))) cluster.end(each, 'kill');
  await cluster.serves(`the cluster ${claim}`, running.slice(Number(count)));
}

/** Repeats the request until it succeeds. */
async function change(
  cluster: Cluster,
  request: MembershipChange,
  isDone: (ids: readonly string[]) => boolean,
): Promise<void> {
  for (let attempts = 0; ; attempts += 1) {
    cluster.hold(attempts < 20, `(L) no success: ${JSON.stringify(request)}`);
    await cluster.ask(request, await cluster.elected());
    const { status } = await cluster.elected();
    if (status !== null && !status.config.newVoters?.length && isDone(status.config.voters)) return;
    await cluster.wait(500);
  }
}

export async function add(cluster: Cluster, member = cluster.newMember()): Promise<Member> {
  const { id, address } = member;
  cluster.members.push(member);
  cluster.updateOptions(member);
  cluster.start(member);
  await cluster.wait(200);
  await change(cluster, { type: 'add', id, address }, (voters) => voters.includes(id));
  return member;
}

export async function remove(cluster: Cluster, member: Member): Promise<void> {
  const { id } = member;
  await change(cluster, { type: 'remove', id }, (voters) => !voters.includes(id));
  cluster.members = cluster.others(member);
  await cluster.down(member);
}

/** Adds or removes nodes, and gives all of them the new list for their next start. */
export async function resize(cluster: Cluster, size: number): Promise<void> {
  if (cluster.members.length === size) return;
  while (cluster.members.length < size) await add(cluster);
  while (cluster.members.length > size) await remove(cluster, cluster.any());
  cluster.updateOptions(...cluster.members);
  await cluster.recover();
}
