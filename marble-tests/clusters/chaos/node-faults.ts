/** Faults of processes and disks. */
import type { Fault, FaultContext } from './fault.js';
import type { ChaosCluster } from './chaos-cluster.js';
import type { DiskFault, Member } from './member.js';

/** Chooses some nodes. In half of all cases the leader is the first. */
function chooseMembers({ cluster, random }: FaultContext, most: number): Member[] {
  const rest = [...cluster.members];
  const chosen: Member[] = [];
  const take = (at: number): number => chosen.push(...rest.splice(at, 1));
  const leader = rest.findIndex(({ id }) => id === cluster.leader);
  if (leader !== -1 && random.chance(0.5)) take(leader);
  const count = random.chance(0.7) ? 1 : random.between(1, most);
  while (chosen.length < count) take(random.below(rest.length));
  return chosen;
}

function logFault(cluster: ChaosCluster, what: string, members: readonly Member[]): void {
  cluster.log(`${what} ${members.map(({ id }) => id).join()}`);
}

async function restart(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.start()));
}

const kill: Fault = {
  name: 'kill -9',
  run: async (context) => {
    const chosen = chooseMembers(context, context.cluster.members.length - 1);
    logFault(context.cluster, 'kill -9', chosen);
    await Promise.all(chosen.map((member) => member.crash()));
    await context.pause(0, 3000);
    await restart(chosen);
  },
};

const killAgain: Fault = {
  name: 'kill -9 while it starts',
  run: async (context) => {
    const [member] = chooseMembers(context, 1);
    for (let times = context.random.between(2, 4); times > 0; times -= 1) {
      logFault(
        context.cluster,
        'kill -9 while it starts',
        [member].flatMap((each) => each ?? []),
      );
      await member?.crash();
      member?.spawn();
      await context.pause(50, 600);
    }
    await member?.crash();
    await member?.start();
  },
};

const stop: Fault = {
  name: 'stop',
  run: async (context) => {
    const chosen = chooseMembers(context, context.cluster.members.length - 1);
    logFault(context.cluster, 'stop', chosen);
    await Promise.all(chosen.map((member) => member.stop()));
    await context.pause(0, 2000);
    await restart(chosen);
  },
};

const suspend: Fault = {
  name: 'SIGSTOP',
  run: async (context) => {
    const chosen = chooseMembers(context, context.cluster.members.length);
    logFault(context.cluster, 'SIGSTOP', chosen);
    for (const member of chosen) member.pause();
    await context.pause(200, 4000);
    for (const member of chosen) {
      member.resume();
      await context.pause(0, 300);
    }
  },
};

const killAll: Fault = {
  name: 'restart of all',
  run: async (context) => {
    const { members } = context.cluster;
    logFault(context.cluster, 'restart of all', members);
    await Promise.all(members.map((member) => member.crash()));
    await context.pause(0, 1000);
    await restart(members);
  },
};

/** A node runs with a limit on the size of its files, and is then restarted without it. */
const fullDisk: Fault = {
  name: 'small disk',
  run: async (context) => {
    const [member] = chooseMembers(context, 1);
    const blocks = context.random.between(4, 60);
    context.cluster.log(`small disk of ${blocks} blocks: ${member?.id}`);
    await member?.crash();
    member?.spawn(blocks);
    await member?.waitUntilListening();
    for (let steps = 0; steps < 5 && member?.isRunning === true; steps += 1) {
      await context.pause(500, 1500);
    }
    await member?.crash();
    await member?.start();
  },
};

/** No disk is lost before the last node has its data again: a majority must keep theirs. */
const lostDisk: Fault = {
  name: 'lost disk',
  run: async (context) => {
    if (context.cluster.members.some(({ hasData }) => !hasData)) return;
    const chosen = chooseMembers(context, 1);
    logFault(context.cluster, 'lost disk', chosen);
    await Promise.all(chosen.map((member) => member.loseDisk()));
    await context.pause(0, 1000);
    await restart(chosen);
  },
};

function failingDisk(name: string, fault: DiskFault): Fault {
  return {
    name,
    run: async (context) => {
      const chosen = chooseMembers(context, context.cluster.members.length);
      logFault(context.cluster, name, chosen);
      for (const member of chosen) member.setDiskFault(fault);
      await Promise.all(chosen.map((member) => member.waitForDiskFailure(3000)));
      await context.pause(0, 1000);
      await restart(chosen);
    },
  };
}

const slowDisk: Fault = {
  name: 'slow disk',
  run: async (context) => {
    const chosen = chooseMembers(context, context.cluster.members.length);
    const stallMs = context.random.between(20, 1500);
    logFault(context.cluster, `slow disk of ${stallMs} ms:`, chosen);
    for (const member of chosen) member.setDiskFault(`stall ${stallMs}`);
    await context.pause(1000, 4000);
    for (const member of chosen) member.setDiskFault('well');
  },
};

export const nodeFaults: readonly Fault[] = [
  ...[kill, killAgain, stop, suspend, killAll, fullDisk, slowDisk, lostDisk],
  failingDisk('failing sync, bytes kept', 'sync kept'),
  failingDisk('failing sync, bytes lost', 'sync lost'),
  failingDisk('no space left', 'space'),
];
