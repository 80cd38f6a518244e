/** Seeded nodes beside other data, and the cursors of seeded clusters. */
import { rmSync } from 'node:fs';
import { lastValueFrom, of } from 'rxjs';
import { expect, it } from 'vitest';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import type { CommandPosition } from '../../../adapters/state-machine/options.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { seedStore } from '../../../adapters/storage/seed-store.js';
import { clusterOf, emptyEntries } from '../../../lib/index.js';
import { LoopNodes } from './loop-nodes.js';

const all = ['a', 'b', 'c'];
const position = { term: 2, index: 30 };
const otherCluster = 'from other seeds';

async function seed(nodes: LoopNodes, data: number, ...ids: string[]): Promise<void> {
  for (const id of ids) await seedStore(await nodes.open(id), { position, data }, all);
}

it('a voter with a seed from another source ends, and keeps its data', async () => {
  const nodes = new LoopNodes(all);
  await seed(nodes, 7, 'a', 'b');
  await seed(nodes, 1000, 'c');
  await nodes.start(...all);
  await nodes.reach(8);
  await nodes.expectEnd('c', otherCluster);
  await nodes.expectSum(8, 'a', 'b');
  const { snapshot, entries } = await nodes.recovered('c');
  expect([snapshot?.data, entries?.length]).toEqual([1000, 0]);
});

it('a voter without a seed ends beside two seeded ones', async () => {
  const nodes = new LoopNodes(all);
  await seed(nodes, 7, 'a', 'b');
  await nodes.start(...all);
  await nodes.expectEnd('c', 'its storage is empty');
  expect(await nodes.onLeader((machine) => machine.read())).toBe(7);
});

it('two voters without a seed end beside a seeded one, and found no cluster', async () => {
  const nodes = new LoopNodes(all);
  await seed(nodes, 7, 'a');
  await nodes.start(...all);
  for (const id of ['b', 'c']) await nodes.expectEnd(id, 'its storage is empty');
  for (const id of ['b', 'c']) expect((await nodes.recovered(id)).currentTerm).toBe(0);
  expect(nodes.of('a').run.error).toBeUndefined();
});

it.each<[string, (nodes: LoopNodes, id: string) => Promise<unknown>]>([
  ['with an id', () => Promise.resolve()],
  [
    'that was seeded without an id',
    async (nodes, id) => {
      const store = await nodes.open(id);
      const hardState = { currentTerm: 2 + 2 ** 20, votedFor: null };
      const snapshot = { position, config: clusterOf(all), data: 1 };
      const write = { sequence: 1, hardState, snapshot, entries: emptyEntries(position) };
      await lastValueFrom(of({ type: 'persist' as const, ...write }).pipe(store.storage));
      await store.close();
    },
  ],
])('a seeded node ends beside its old cluster %s, which goes on', async (_, prepare) => {
  const nodes = new LoopNodes(all);
  for (const id of all) await prepare(nodes, id);
  await nodes.start(...all);
  await nodes.reach(2);
  await nodes.expectSum(2, ...all);
  await nodes.stop('c');
  const survivor = await nodes.open('c');
  await seedStore(await nodes.open('c', nodes.folder('seeded')), survivor, all);
  await survivor.close();
  nodes.putCopy('c', 'seeded');
  await nodes.reach(3);
  await nodes.start('c');
  await nodes.expectEnd('c', otherCluster);
  await nodes.reach(4);
  await nodes.expectSum(4, 'a', 'b');
});

const cursorOf = ({ index, offset }: CommandPosition): number => index * 4096 + offset;

it.each(['a backup', 'a survivor'])('cursors on loop grow over seeds from %s', async (kind) => {
  const nodes = new LoopNodes(['a']);
  const cursors: number[] = [];
  for (let round = 0; round < 3; round += 1) {
    await nodes.start('a');
    const backup = { data: await nodes.onLeader((machine) => machine.read()), position };
    backup.position = nodes.machine('a').appliedPosition;
    await nodes.stop('a');
    nodes.putCopy('survivor', 'a');

    // The cluster goes on beyond the source.
    await nodes.start('a');
    await nodes.onLeader((machine) => machine.read());
    const events: CommandPosition[] = [];
    nodes.machine('a').applied$.subscribe(({ at }) => events.push(at));
    const at = await nodes.machine('a').dispatch(1);
    await expect.poll(() => events.slice(1)).toEqual([at]);
    cursors.push(...events.map(cursorOf));
    await nodes.stop('a');

    rmSync(nodes.folder('a'), { recursive: true });
    const survivor = await nodes.open('a', nodes.folder('survivor'));
    await seedStore(await nodes.open('a'), kind === 'a backup' ? backup : survivor, ['a']);
    await survivor.close();
  }
  expect(cursors).toEqual([...new Set(cursors)].sort((a, b) => a - b));
  expect(cursors.map((cursor) => Math.floor(cursor / 4096e9))).toEqual([0, 0, 1, 1, 2, 2]);
});

it("a customReplica keeps the positions of a survivor's commands, and then skips", async () => {
  const start = (disk: MemoryDisk<Uint8Array, Uint8Array>) =>
    customReplica({
      id: 'a',
      initialVoters: ['a'],
      initialState: [] as number[],
      reducer: (state: number[], _: null, at) => ({ state: [...state, cursorOf(at)], result: at }),
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      store: memoryStore(disk),
    });
  const [old, seeded] = [0, 1].map(() => new MemoryDisk<Uint8Array, Uint8Array>()) as [
    MemoryDisk<Uint8Array, Uint8Array>,
    MemoryDisk<Uint8Array, Uint8Array>,
  ];
  const lost = start(old);
  const first = await lost.dispatch(null);
  await lost.stop();
  old.commitIndex = 0;
  await seedStore(memoryStore(seeded), memoryStore(old), ['a']);
  const node = start(seeded);
  const events: CommandPosition[] = [];
  node.applied$.subscribe((event) => 'command' in event && events.push(event.at));
  const second = await node.dispatch(null);
  expect(await node.read((state) => state)).toEqual([first, second].map(cursorOf));
  expect(events.at(-1)).toEqual(second);
  expect(second.index).toBeGreaterThan(first.index + 1e9);
  await node.stop();
});
