/** When a node takes part: a new cluster, a lost disk, an older copy, two nodes with one id. */
import { describe, expect, it, vi } from 'vitest';
import { DiskCheck } from '../../../adapters/node/replica/start/disk-check.js';
import type { HostEvent } from '../../../adapters/node/reducer/replica.js';
import { isCopy } from '../../../adapters/storage/disk/copy-detection.js';
import { readLostPosition, writeLostPosition } from '../../../adapters/storage/disk/folder.js';
import type { Recovered } from '../../../lib/config.js';
import { origin } from '../../../lib/position.js';
import type { Member } from './cluster.js';
import { Cluster } from './cluster.js';
import { Folder } from './disk.js';
import { folderPath } from './files.js';
import { simulate } from './scenarios.js';
import { seeds } from '../../search.js';
import { Process, System } from './system.js';
import { giveNewAddress } from './changes.js';

type Trio = [Member, Member, Member];

let cluster: Cluster;
const checks = new WeakMap<Process, DiskCheck>();
/** What the start rules have given to the core. */
const admitted = new WeakMap<Process, Recovered | undefined>();
const { open } = DiskCheck.prototype as { readonly open: DiskCheck['open'] };

async function observedOpen(this: DiskCheck): ReturnType<typeof open> {
  const { current } = cluster.system;
  checks.set(current, this);
  const store = await open.call(this);
  admitted.set(current, store?.recovered);
  return store;
}

async function run(seed: number, story: (...nodes: Trio) => Promise<void>): Promise<void> {
  cluster = new Cluster(new System(seed), 3);
  cluster.hasClients = false;
  cluster.system.replace(DiskCheck.prototype, { open: observedOpen });
  await simulate(cluster, seed, () => story(...(cluster.members as Trio)));
}

function ofNewCluster(name: string, story: Parameters<typeof run>[1]): void {
  it.each(seeds)(`${name}, seed %i`, (seed) => run(seed, story));
}

/** The first node leads. */
function ofRunningCluster(name: string, story: Parameters<typeof run>[1]): void {
  ofNewCluster(name, async () => {
    await write();
    const leader = await cluster.elected();
    await story(...([leader, ...cluster.others(leader)] as Trio));
  });
}

async function write(): Promise<void> {
  await cluster.recover();
  await cluster.pause();
}

function stateOf({ process }: Member): 'waits' | 'recovers' | 'complete' {
  const recovered = admitted.get(process);
  if (recovered === undefined) return 'waits';
  return recovered.lostPosition ? 'recovers' : 'complete';
}

function kill(...nodes: readonly Member[]): void {
  for (const each of nodes) cluster.end(each, 'kill');
}

/** Starts or restarts nodes. Returns their states after this time. */
async function start(ms: number, ...nodes: readonly Member[]): Promise<string> {
  kill(...nodes);
  for (const each of nodes) cluster.start(each);
  await cluster.wait(ms);
  return nodes.map(stateOf).join(' ');
}

const on = (folder: Folder, node: Member): Member => Object.assign(node, { folder });

const copied = (node: Member): Member =>
  on(Object.assign(node.folder.copy(), { inode: node.folder.inode + 1 }), node);

const eventsOf = ({ events }: Member): HostEvent[] =>
  events.filter(({ type }) => /^(waiting|disk|copy)/.test(type));

const inFolder = <T>({ machine, folder }: Member, work: (path: string) => Promise<T>): Promise<T> =>
  cluster.run(() => work(folderPath), new Process('test', machine, folder));

/** Enough to read a disk and to ask the others, and less than any wait of the rules. */
const atOnceMs = 1200;
/** Enough for an election and a barrier, and less than the rules wait for a leader. */
const barrierMs = 7000;
/** More than any time limit of the rules. */
const longMs = 15_000;

describe('a node with an empty disk', () => {
  ofNewCluster(
    'takes part when all initial voters have shown that they are new',
    async (a, b, c) => {
      expect(await start(longMs, a, b)).toBe('waits waits');
      const events = [{ type: 'waitingForNodes', missing: ['c'] }];
      expect([a, b].map(eventsOf)).toEqual([events, events]);
      await start(atOnceMs, c);
      expect([a, b, c].map(stateOf)).toEqual(['complete', 'complete', 'complete']);
    },
  );

  ofNewCluster('takes part at once if it knows no other node', async (a) => {
    a.nodes = { a: a.address };
    expect(await start(atOnceMs, a)).toBe('complete');
  });

  ofNewCluster('begins no new cluster after rxraft resync', async (a) => {
    a.nodes = { a: a.address };
    await inFolder(a, (path) => writeLostPosition(path, origin));
    expect(await start(barrierMs, a)).toBe('waits');
  });

  ofRunningCluster('waits for a leader if another node has voted (G11)', async (a, b, c) => {
    kill(b, c);
    await start(atOnceMs, a);
    expect(await start(longMs, on(new Folder(), c))).toBe('waits');
    const search = vi.spyOn(checks.get(c.process)?.['options'] ?? expect.fail(), 'findNodes');
    await start(barrierMs, b);
    await write();
    expect(search).toHaveBeenCalled();
    const { currentTerm, lostPosition } = admitted.get(c.process) ?? expect.fail();
    expect(currentTerm).toBe(a.status?.term);
    expect(eventsOf(c)).toEqual([
      { type: 'waitingForNodes', missing: [] },
      { type: 'diskReplaced', wasEmpty: true, index: lostPosition?.index },
      { type: 'diskCaughtUp', index: lostPosition?.index },
    ]);
    expect(await inFolder(c, readLostPosition)).toBeNull();
  });

  ofNewCluster(
    'takes part in a later term if some have voted, without an entry',
    async (a, b, c) => {
      await inFolder(b, (path) => writeLostPosition(path, { term: 1, index: 0 }));
      expect(await start(2 * atOnceMs, a, b, c)).toBe('complete complete complete');
      const terms = [a, b, c].map(({ process }) => admitted.get(process)?.currentTerm ?? 0);
      expect(terms.map((term) => term > 1)).toEqual([true, false, true]);
    },
  );

  ofNewCluster('takes part if the others have begun the first election', async (a, b, c) => {
    for (const each of [a, b, c]) cluster.start(each);
    const hasTerm = ({ status }: Member): boolean => (status?.term ?? 0) > 0;
    while (![a, b, c].some(hasTerm)) await cluster.wait(1);
    // It has granted its pre-vote, but gets no request for its vote.
    const last = [a, b, c].find((each) => !hasTerm(each)) ?? expect.fail();
    kill(last);
    await cluster.wait(barrierMs);
    expect(await start(2 * atOnceMs, last)).toBe('complete');
    await write();
  });

  ofNewCluster('ends without an error if it is stopped while it waits', async (a) => {
    await start(atOnceMs, a);
    await cluster.run(async () => a.handle?.stop(), a.process);
    expect([admitted.has(a.process), stateOf(a)]).toEqual([true, 'waits']);
  });
});

describe('a node with a disk', () => {
  ofRunningCluster('takes part at once, with all others or without any', async (a, b, c) => {
    expect(await start(atOnceMs, a, b, c)).toBe('complete complete complete');
    kill(b, c);
    expect(await start(atOnceMs, a)).toBe('complete');
  });

  ofRunningCluster('recovers on an older copy, and after another disk (G11)', async (_a, _b, c) => {
    const [original, copy] = [c.folder, c.folder.copy()];
    expect(await start(atOnceMs, c)).toBe('complete');
    expect(await start(barrierMs, on(copy, c))).toBe('recovers');
    const index = admitted.get(c.process)?.lostPosition?.index;
    expect(eventsOf(c)[0]).toEqual({ type: 'diskReplaced', wasEmpty: false, index });
    expect(await start(barrierMs, on(original, c))).toBe('recovers');
  });

  ofRunningCluster('recovers if it lacks an entry that it has acknowledged', async (a, _, c) => {
    const copy = c.folder.copy();
    await write();
    kill(c);
    await start(atOnceMs, a);
    expect(await start(barrierMs, on(copy, c))).toBe('recovers');
  });

  ofRunningCluster(
    'needs only one other node if it lacks an entry as the leader',
    async (a, b, c) => {
      const copy = a.folder.copy();
      await write();
      const committed = checks.get(b.process)?.['options'].running()?.last;
      kill(c);
      expect(await start(2 * atOnceMs, on(copy, a))).toBe('recovers');
      expect(admitted.get(a.process)?.lostPosition).toEqual(committed);
    },
  );

  for (const witness of ['runs on', 'has restarted']) {
    ofRunningCluster(
      `waits at each start after a rollback, if the other ${witness}`,
      async (a, b, c) => {
        const copy = c.folder.copy();
        await start(atOnceMs, c);
        kill(b, c);
        if (witness === 'has restarted') await start(atOnceMs, a);
        for (let count = 0; count < 3; count += 1) {
          expect(await start(longMs, on(copy, c))).toBe('waits');
        }
      },
    );
  }

  /** Only the follower can recognize the copy, by the start that came after it. */
  async function rollBackWithout(leader: Member, node: Member): Promise<void> {
    const copy = node.folder.copy();
    expect(await start(atOnceMs, node)).toBe('complete');
    kill(leader);
    expect(await start(longMs, on(copy, node))).toBe('waits');
  }

  ofRunningCluster('still waits after the witness of its rollback is lost', async (a, b, c) => {
    await rollBackWithout(a, c);
    kill(b);
    expect(await start(longMs, c)).toBe('waits');
  });

  ofRunningCluster('asks a witness whose address is only in its snapshot', async (a, b, c) => {
    kill(b);
    giveNewAddress(b);
    await start(barrierMs, b);
    await write();
    await cluster.ask({ type: 'snapshot' }, c);
    await cluster.wait(atOnceMs);
    expect(c.nodes[b.id]).not.toBe(b.address);
    await rollBackWithout(a, c);
  });

  ofRunningCluster('is not stopped for good by forged starts', async (...nodes) => {
    const forged = { type: 'start', run: 1, generation: 2 ** 50, term: 1, lastIndex: 1 } as const;
    for (const { id, address } of nodes) await cluster.ask({ ...forged, id, address }, ...nodes);
    await cluster.wait(500);
    expect(await start(barrierMs, ...nodes)).not.toContain('waits');
    await cluster.recover();
  });

  for (const [answering, ms] of [
    ['a majority', 1400],
    ['no other node', 9000],
  ] as const) {
    ofRunningCluster(`waits a while for a slow disk if ${answering} answers`, async (a, b, c) => {
      if (answering === 'no other node') kill(b);
      cluster.files.hanging.set(a.folder, /read/);
      await start(atOnceMs, a);
      expect(await start(ms, c)).toBe('waits');
      await cluster.wait(2500);
      expect(stateOf(c)).toBe('complete');
    });
  }
});

describe('a node whose files were copied', () => {
  ofRunningCluster('waits until all voters have answered, and only once (G11)', async (_, b, c) => {
    kill(b);
    expect(await start(longMs, copied(c))).toBe('waits');
    expect(eventsOf(c)).toEqual([{ type: 'copyUnconfirmed', missing: [b.id] }]);
    await start(barrierMs, b);
    expect([stateOf(c), await inFolder(c, isCopy)]).toEqual(['recovers', false]);
  });

  ofRunningCluster('asks the leader if another node has more entries', async (a, _, c) => {
    kill(c);
    await cluster.serves('the others write', [a]);
    expect(await start(barrierMs, copied(c))).toBe('recovers');
  });

  ofRunningCluster('takes part without a leader if the others are copies, too', async (a, b, c) => {
    kill(b, c);
    await cluster.run(() => cluster.program.write(a.running ?? expect.fail()), a.process);
    expect(await start(12_000, ...[a, b, c].map(copied))).not.toContain('waits');
  });

  ofRunningCluster('does not wait for a voter if the others have a leader', async (_, b, c) => {
    cluster.partition([b], [c]);
    expect(await start(barrierMs, copied(c))).toBe('recovers');
  });
});

ofRunningCluster(
  'of two nodes with one id the second one ends, and names both',
  async (_a, _b, c) => {
    const second = cluster.newMember(c.id);
    second.nodes = { ...c.nodes, ...second.nodes };
    cluster.start(second);
    second.expectedError = /two nodes/;
    await cluster.ended(second);
    expect(cluster.lines.join()).toContain(
      `two nodes have the id ${c.id}: one runs at ${c.address}, and this one at ${second.address}`,
    );
    expect(await start(atOnceMs, c)).toBe('complete');
  },
);

/**
 * Nodes start, stop and lose each other in any order, while the cluster begins and afterwards. Now
 * and then one loses its disk, if all others have their data. Returns how often.
 */
async function walk(): Promise<number> {
  const { random, members } = cluster;
  /** The first process of each node that had a term, and so may have voted. */
  const voted = new Map<Member, Process>();
  const withData = new WeakSet<Folder>();
  let lost = 0;
  for (let step = 0; step < 60; step += 1) {
    const node = cluster.any();
    if (random.chance(0.15)) cluster.isolate(node);
    else if (random.chance(0.18)) cluster.heal();
    else if (!node.process.isAlive) cluster.start(node);
    else if (random.chance(0.4)) {
      kill(node);
      if (cluster.others(node).every(({ folder }) => withData.has(folder)) && random.chance(0.5)) {
        node.folder = new Folder();
        lost += 1;
      }
    }
    await cluster.wait(random.below(800));
    for (const each of members) {
      const { process, status, folder } = each;
      if (status === null || stateOf(each) === 'waits') continue;
      if (admitted.get(process)?.currentTerm === 0)
        expect(voted.get(each) ?? process).toBe(process);
      if (status.term > 0 && !voted.has(each)) voted.set(each, process);
      const hasLog = checks.get(process)?.['options'].history() !== null;
      if (hasLog && (await inFolder(each, readLostPosition)) === null) withData.add(folder);
      else withData.delete(folder);
    }
  }
  await cluster.recover();
  return lost;
}

it.each(seeds)('a cluster goes on in any order of starts and stops, seed %i', async (seed) => {
  let lost = 0;
  for (let count = 0; count < 100 && lost <= 10; count += 1) {
    await run(seed + count * 1000, async () => void (lost += await walk()));
  }
  expect(lost).toBeGreaterThan(10);
});
