/** The command `feed`. */
import { existsSync } from 'node:fs';
import { program } from 'commander';
import { isMember } from 'rxraft';
import { ask } from './admin.js';
import { founders, home, ids, openStore, urlOf } from './place.js';
import { leader, running, runNode, start, stop } from './processes.js';
import { backUp, createCluster, recover, restore, showLogs } from './recovery.js';

// Other users of this machine can open neither the sockets nor the data.
process.umask(0o077);

async function init(): Promise<void> {
  if (existsSync(`${home}/current`)) throw new Error(`${home} has a cluster already`);
  await createCluster(founders);
}

async function showStatus(): Promise<void> {
  const nodes = await running();
  if (nodes.length === 0) throw new Error('no node runs on this machine');
  for (const { id, role, isReady, release, validUntil = '', ...status } of nodes) {
    const health = `${role}, ${isReady ? 'ready' : 'not ready'}, release ${release}`;
    console.log(`${id}: ${health}, certificate until ${validUntil}, ${urlOf(id)}`);
    for (const { id: peer, matchIndex, silentHeartbeats } of status.peers) {
      const kind = status.config.nonVoters.includes(peer) ? 'learner' : 'voter';
      const lag = `lacks ${status.lastIndex - matchIndex} entries`;
      console.log(`   ${kind} ${peer} ${lag}, silent for ${silentHeartbeats} heartbeats`);
    }
  }
}

async function showPid(id: string): Promise<void> {
  console.log(String((await (id === 'leader' ? leader() : ask(known(id), 'status'))).pid));
}

async function add(id: string): Promise<void> {
  const { id: leaderId, cluster, config } = await leader();
  if (isMember(config, id) || founders.includes(id)) throw new Error(`${id} is not a new id`);
  await (await openStore(cluster, id)).close();
  await ask(leaderId, 'add', id);
  console.log(`${id} is a learner`);
}

async function replace(voter: string, learner: string): Promise<void> {
  await ask((await leader()).id, 'replace', voter, learner);
  console.log(`${learner} has replaced ${voter}`);
}

async function clear(): Promise<void> {
  console.log(`Cleared ${await ask((await leader()).id, 'clear')} posts`);
}

function known(id: string): string {
  if (ids.includes(id)) return id;
  throw new Error(`${JSON.stringify(id)} has no address: use one of ${ids.join(', ')}`);
}

const all = (given: string[]): string[] => given.map(known);

const commands: [usage: string, purpose: string, action: (...given: never[]) => Promise<void>][] = [
  ['init', 'make the folders of the first cluster', init],
  ['node <id>', 'run a node in the foreground', (id) => runNode(known(id))],
  ['start <ids...>', 'run nodes in the background', (given) => start(all(given))],
  [
    'stop [ids...]',
    'stop these nodes, or all',
    (given: string[]) => stop(given.length > 0 ? all(given) : ids),
  ],
  ['status', 'show roles, health and lag', showStatus],
  ['pid <id>', 'print the process id of a node, or of "leader"', showPid],
  ['add <id>', 'add a learner, and make its folder', (id) => add(known(id))],
  [
    'replace <voter> <learner>',
    'give a learner the place of a voter',
    (voter, learner) => replace(known(voter), known(learner)),
  ],
  ['backup <file>', "save the leader's state", backUp],
  [
    'restore <file> <voters...>',
    'make a new cluster from a backup',
    (file, voters) => restore(file, all(voters)),
  ],
  ['logs', 'show where the log of each stopped node ends', showLogs],
  [
    'recover <survivor> <voters...>',
    "make a new cluster from one node's log",
    (id, voters) => recover(known(id), all(voters)),
  ],
  ['clear', 'send the command that release 2 adds', clear],
];
for (const [usage, purpose, action] of commands) {
  program
    .command(usage)
    .description(purpose)
    .action(action as () => Promise<void>);
}

try {
  await program.name('feed').parseAsync();
  process.exit(0);
} catch (error) {
  console.error(`feed: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(1);
}
