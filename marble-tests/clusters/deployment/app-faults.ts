/** Faults of the clocks, networks and deploys of an app. Each checks that it has occurred. */
import { AppError } from '../../../adapters/data/app/wire/errors.js';
import type { Receipt } from './app-program.js';
import type { AppWorkload, Caller } from './app-workload.js';
import { changes } from './changes.js';
import type { Member } from './cluster.js';
import { verdict } from './operator.js';
import { cuts } from './snapshot-cuts.js';
import type { WorkloadCluster } from './workload.js';

export type AppCluster = WorkloadCluster<AppWorkload>;
type Send = (command: Caller['api']['command'], id: string) => Promise<Receipt>;

const hourMs = 3_600_000;

const transfer =
  (inputLength: number, resultLength: number): Send =>
  (command, id) =>
    command.transfer({ id, text: 'x'.repeat(inputLength), resultLength });

export function anyPage({ random, workload }: AppCluster): Caller {
  return random.pick(workload.pages) as Caller;
}

/** A page sends a burst of commands. Each must succeed, in spite of `meanwhile`. */
export async function succeeds(
  cluster: AppCluster,
  send: Send,
  count = 1,
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const page = anyPage(cluster);
  let pending = count;
  const call = async (): Promise<void> => {
    const outcome = await cluster.workload.send(page, (id) => send(page.api.command, id));
    if (outcome instanceof AppError && cluster.workload.isExcused(outcome.message)) return call();
    cluster.hold(!(outcome instanceof AppError), `a command fails: ${JSON.stringify(outcome)}`);
    pending -= 1;
  };
  cluster.system.after(page.process, 0, () => void Array.from({ length: count }, call));
  await meanwhile?.();
  await cluster.until('the commands end', () => pending === 0);
}

/** A node that fills an index would hand the leadership back. */
async function awaitIndexes(cluster: AppCluster, { id }: Member): Promise<void> {
  for (let seconds = 0; (await verdict(cluster)).includes(`${id} fills the index`); seconds += 1) {
    cluster.hold(seconds < 60, `(L) ${id} does not complete its index`);
    await cluster.wait(1000);
  }
}

async function lead(cluster: AppCluster, member: Member): Promise<void> {
  for (let attempts = 0; (await cluster.elected()) !== member; attempts += 1) {
    cluster.hold(attempts < 10, `(L) ${member.id} does not take over`);
    await cluster.ask({ type: 'transfer', to: member.id }, member);
    await cluster.wait(200);
    if (cluster.leader !== member) await awaitIndexes(cluster, member);
  }
}

/** Answers are lost, the clock of the leader jumps, and the pages repeat their commands. */
async function jumpClocks(cluster: AppCluster): Promise<void> {
  const { system, sockets, random, client, workload } = cluster;
  const aheadMs = random.oneOf(3, 50, 10_000) * hourMs;
  for (const offsetMs of [-aheadMs, aheadMs, random.between(-2000, 2000)]) {
    const leader = await cluster.elected();
    await succeeds(cluster, transfer(0, 0), 3);
    sockets.isCut = (_, to) => to === client;
    await succeeds(cluster, transfer(0, 0), 3, async () => {
      await cluster.wait(offsetMs > 0 ? 200 : 0);
      cluster.note(`the clock of ${leader.id} jumps by ${offsetMs} ms`);
      system.clockOffsetMs = ({ machine }) => (machine === leader.machine ? offsetMs : 0);
      await cluster.wait(1500);
      if (Math.abs(offsetMs) === aheadMs) {
        const error = (): number => (workload.model.newest.entry?.at ?? 0) - Date.now();
        await cluster.until(
          'a command has the wrong time',
          () => Math.abs(error() - offsetMs) < hourMs,
        );
      }
      cluster.end(leader, 'kill');
      await cluster.wait(1500);
      if (client) sockets.reset(client);
      await cluster.recover();
    });
  }
  // Timers that were set by the wrong clock become due.
  system.clockOffsetMs = (process) => (process === client ? 0 : aheadMs);
}

/** One frame takes longer than a page waits for a silent node. */
async function slowPages(cluster: AppCluster, direction: 'up' | 'down'): Promise<void> {
  const { sockets, system, client, random } = cluster;
  const [length, speed] = [60_000, random.between(5, 10)];
  const begin = system.now;
  sockets.bytesPerMs = (from, to) =>
    (direction === 'up' ? from : to) === client ? speed : Infinity;
  await succeeds(cluster, direction === 'up' ? transfer(length, 0) : transfer(0, length));
  const times = (system.now - begin) / (length / speed);
  cluster.hold(times >= 1, 'the link is not slow');
}

/** A follower falls behind, and its commands arrive late. */
async function slowNode(cluster: WorkloadCluster): Promise<void> {
  const { sockets, random } = cluster;
  const member = cluster.any(await cluster.elected());
  const isUp = random.chance(0.5);
  let writes = 0;
  sockets.bytesPerMs = (from, to) => {
    if ((isUp ? from : to) !== member.process) return Infinity;
    writes += 1;
    return 5;
  };
  await cluster.wait(3000);
  await cluster.applied(10, cluster.others(member));
  cluster.hold(writes > 0, 'no link is slow');
}

/** More commands wait than a node takes at once, and the next login is slow. */
async function goOffline(cluster: AppCluster): Promise<void> {
  const { sockets, client, workload, random } = cluster;
  sockets.isCut = (from, to) => from === client || to === client;
  await succeeds(cluster, transfer(0, 0), 300, async () => {
    await cluster.until('the pages leave their nodes', () =>
      workload.pages.every((page) => workload.offline.has(page)),
    );
    workload.authenticateMs = random.oneOf(0, 6000);
    cluster.heal();
  });
  workload.authenticateMs = 0;
}

/** Commands stay on a node while their pages give them up, or repeat them on another node. */
async function delayCommands(cluster: AppCluster): Promise<void> {
  const { sockets, client, workload, random } = cluster;
  const { givenUp } = workload;
  const page = workload.hastyPage as Caller;
  const call = () => workload.send(page, (id) => transfer(0, 0)(page.api.command, id));
  for (let round = 0; round < 4 || workload.givenUp === givenUp; round += 1) {
    cluster.hold(round < 100, 'no command is given up');
    await cluster.until('the pages are live', () => workload.offline.size === 0);
    const own = cluster.members.find(({ host }) => host === workload.hosts.get('bob'));
    const member = random.oneOf(own, own, undefined) ?? cluster.any();
    sockets.isCut = (from, to) => from === member.process && to !== client;
    // Later commands reuse only some request ids of a burst. The others need their cancellations.
    cluster.system.after(page.process, 0, () => void Array.from({ length: 20 }, call));
    await cluster.wait(random.between(300, 1200));
    if (client) sockets.reset(client);
    await cluster.wait(random.between(300, 1200));
    await cluster.recover();
  }
}

/** Each leader is cut off while it announces or runs the work that the last one has left. */
async function flap(cluster: WorkloadCluster): Promise<void> {
  const { random, sockets, files } = cluster;
  for (let count = 0; count < 5; count += 1) {
    const leader = await cluster.elected();
    cluster.heal();
    await cluster.wait(random.next() * 6 * (sockets.maxLatencyMs + files.maxCallMs));
    cluster.partition([leader], cluster.others(leader));
    sockets.reset(leader.process);
    await cluster.until('another node leads', () => (cluster.leader ?? leader) !== leader);
  }
}

/** The old and the new program lead in turn. The cluster stays mixed. */
async function mixPrograms(cluster: AppCluster): Promise<void> {
  const [old, updated] = cluster.shuffled() as [Member, Member];
  updated.version = 2;
  await cluster.down(updated);
  await cluster.recover();
  for (const member of [updated, old, updated]) {
    await lead(cluster, member);
    await succeeds(cluster, transfer(0, 0));
  }
  cluster.hold(cluster.workload.model.handOvers > 0, 'the programs have not written in turn');
}

async function cutSnapshots(cluster: WorkloadCluster): Promise<void> {
  const { random } = cluster;
  await cluster.ask({ type: 'snapshot' }, ...cluster.members);
  for (const name of [
    random.oneOf('written: kill', 'written: power loss', 'written: stop'),
    random.oneOf('received: power loss', 'received: stop', 'received: full disk'),
    random.oneOf('sent: reset under load', 'sent: kill of the sender', 'sent: flipped bit'),
    random.oneOf('loaded: power loss', 'loaded: stop'),
  ] as const) {
    cluster.note(`== ${name}`);
    const isCut = (await cuts[name](cluster, random.below(5))) || (await cuts[name](cluster, 0));
    cluster.hold(isCut, `no snapshot is cut: ${name}`);
  }
}

/** Lasts until the pages of the board have met each mechanism that they check. */
async function meetMechanisms(cluster: AppCluster): Promise<void> {
  const { board } = cluster.workload;
  for (const what of board.missing) {
    await cluster.until(what, () => !board.missing.has(what), 300_000);
  }
}

export const networkFaults = {
  'jumping clocks': jumpClocks,
  'a slow link from the pages': (cluster: AppCluster) => slowPages(cluster, 'up'),
  'a slow link to the pages': (cluster: AppCluster) => slowPages(cluster, 'down'),
  'a slow link of a node': slowNode,
  'pages that are offline': goOffline,
  'short terms': flap,
  'delayed commands': delayCommands,
};

export const boardFaults = {
  'each mechanism of the board': meetMechanisms,
  'short terms': flap,
  'delayed commands': delayCommands,
};

export const deployFaults = {
  'mixed programs': mixPrograms,
  'a rolling move': changes['a rolling move'],
  'a move of all nodes': changes['a move of all nodes'],
  'cut snapshots': cutSnapshots,
};
