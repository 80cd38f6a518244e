/** The command `feed`. */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { program, type Command } from 'commander';
import { ask } from './admin.js';
import { founders, home, ids, removedFolder, urlOf } from './place.js';
import { leader, running, runNode, start, stop } from './processes.js';
import { backUp, createCluster, logEnds, recover, restore } from './recovery.js';

// Other users of this machine can open neither the sockets nor the data.
process.umask(0o077);

async function init(): Promise<void> {
  if (existsSync(`${home}/current`)) throw new Error(`${home} has a cluster already`);
  await createCluster(founders);
}

async function showStatus(): Promise<void> {
  const nodes = await running();
  if (nodes.length === 0) throw new Error('no node runs on this machine');
  for (const { id, role, isReady, version, validUntil = '', ...status } of nodes) {
    const health = `${role}, ${isReady ? 'ready' : 'not ready'}, version ${version}`;
    console.log(`${id}: ${health}, certificate until ${validUntil}, ${urlOf(id)}`);
    for (const { id: peer, matchIndex, silentHeartbeats } of status.peers) {
      const kind = status.config.nonVoters.includes(peer) ? 'learner' : 'voter';
      const lag = `lags by ${status.lastIndex - matchIndex}`;
      console.log(`   ${kind} ${peer} ${lag}, silent for ${silentHeartbeats} heartbeats`);
    }
  }
}

async function showLogs(): Promise<void> {
  for (const [id, end] of await logEnds())
    console.log(`${id}: term ${end.term}, index ${end.index}`);
}

async function showPid(id: string): Promise<void> {
  const [node] = await running([known(id)]);
  if (node === undefined) throw new Error(`${id} does not run on this machine`);
  console.log(String(node.pid));
}

async function replace(voter: string, id: string): Promise<void> {
  const { config, id: leaderId } = await leader();
  if (!config.voters.includes(voter)) throw new Error(`${voter} is not a voter`);
  const isUsed = [...config.voters, ...founders].includes(id) || existsSync(removedFolder(id));
  if (isUsed) throw new Error(`${id} is not a new id`);
  if ((await running([id])).length === 0) await start([id], { areNew: true });
  await ask(leaderId, 'voters', ...config.voters.map((each) => (each === voter ? id : each)));
  await stop([voter]);
  const folder = `${home}/current/${voter}`;
  mkdirSync(removedFolder(voter), { recursive: true });
  if (existsSync(folder)) renameSync(folder, removedFolder(voter));
  console.log(`${id} has replaced ${voter}`);
}

async function clear(): Promise<void> {
  console.log(`Cleared ${await ask((await leader()).id, 'clear')} posts`);
}

function known(id: string): string {
  if (ids.includes(id)) return id;
  throw new Error(`${JSON.stringify(id)} has no address: use one of ${ids.join(', ')}`);
}

const list = (voters: string): string[] => voters.split(',').map(known);

function command(usage: string, purpose: string, action: Parameters<Command['action']>[0]): void {
  program.command(usage).description(purpose).action(action);
}

command('init', 'make the folders of the first cluster', init);
command('node <id>', 'run a node in the foreground', (id: string) => runNode(known(id)));
command('start <ids...>', 'run nodes in the background', (all: string[]) => start(all.map(known)));
command('stop [ids...]', 'stop these nodes, or all', (some: string[]) =>
  stop(some.length > 0 ? some.map(known) : ids),
);
command('status', 'show roles, health and lag', showStatus);
command('leader', 'wait for a leader, and print its id', async () =>
  console.log((await leader()).id),
);
command('pid <id>', 'print the process id of a node', showPid);
command('replace <voter> <id>', 'start a node that replaces a voter', (old: string, id: string) =>
  replace(known(old), known(id)),
);
command('backup <file>', 'save the state', backUp);
command('restore <file> <a,b,c>', 'make a cluster from a backup', (file: string, voters: string) =>
  restore(file, list(voters)),
);
command('logs', 'show where the log of each stopped node ends', showLogs);
command('recover <id> <a,b,c>', "make a cluster from a node's log", (id: string, voters: string) =>
  recover(known(id), list(voters)),
);
command('clear', 'send the command that release 2 adds', clear);

try {
  await program.name('feed').parseAsync();
  process.exit(0);
} catch (error) {
  console.error(`feed: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(1);
}
