/** Nodes of `loop` on copied folders. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { seedStore } from '../../../adapters/storage/seed-store.js';
import { clusterOf, toDemoted, toJointConsensus } from '../../../lib/index.js';
import { LoopNodes } from './loop-nodes.js';

const all = ['a', 'b', 'c'];

/** A stopped cluster with the sum 2. */
async function cluster(voters = all): Promise<LoopNodes> {
  const nodes = new LoopNodes(voters);
  await nodes.start(...voters);
  await nodes.reach(2);
  await nodes.expectSum(2, ...voters);
  await nodes.stop(...voters);
  return nodes;
}

const isCopy = async (nodes: LoopNodes, id: string) => (await nodes.recovered(id)).isCopy === true;

it.each([
  ['equal logs', 2],
  ['logs of different lengths', 42],
])('three copies with %s start once all answer, and are originals then', async (_, sum) => {
  const nodes = await cluster();
  if (sum > 2) {
    await nodes.start('a', 'b');
    await nodes.reach(sum);
    await nodes.stop('a', 'b');
  }
  for (const id of all) nodes.putCopy(id);
  await nodes.start('b', 'c');
  for (const id of ['b', 'c']) await nodes.expectWaiting(id);
  await nodes.start('a');
  expect(await nodes.onLeader((machine) => machine.read())).toBe(sum);
  await nodes.reach(50);
  await nodes.expectSum(50, ...all);
  await nodes.stop(...all);
  for (const id of all) expect(await isCopy(nodes, id)).toBe(false);
  await nodes.start('b', 'c');
  await nodes.reach(60);
  await nodes.expectSum(60, 'b', 'c');
});

it('the copy of a single voter starts, and is an original then', async () => {
  const nodes = await cluster(['a']);
  nodes.putCopy('a');
  expect(await isCopy(nodes, 'a')).toBe(true);
  await nodes.start('a');
  expect(await nodes.onLeader((machine) => machine.read())).toBe(2);
  await nodes.stop('a');
  expect(await isCopy(nodes, 'a')).toBe(false);
});

/** Only a and b have the sum 42. Then b gets its folder with the sum 2, from two starts before. */
async function withOldCopyOfB(): Promise<LoopNodes> {
  const nodes = await cluster();
  nodes.putCopy('backup', 'b');
  await nodes.recovered('b');
  await nodes.start('a', 'b');
  await nodes.reach(42);
  await nodes.stop('a', 'b');
  nodes.putCopy('b', 'backup');
  return nodes;
}

it('an old copy elects no leader that lacks an acknowledged command', async () => {
  const nodes = await withOldCopyOfB();
  for (let run = 0; run < 2; run += 1) {
    await nodes.stop('b', 'c');
    await nodes.start('b', 'c');
    await nodes.expectWaiting('b');
  }
  await nodes.start('a');
  expect(await nodes.onLeader((machine) => machine.read())).toBe(42);
});

it('a copy beside a leader ends with the steps, which make it a voter again', async () => {
  const nodes = await withOldCopyOfB();
  await nodes.start('a', 'c');
  await nodes.reach(43);
  await nodes.start('b');
  await nodes.expectEnd('b', "changeConfig(toDemoted(config, 'b'))");
  expect(await isCopy(nodes, 'b')).toBe(true);
  const demoted = toDemoted(clusterOf(all), 'b');
  await nodes.change(demoted);
  await nodes.start('b');
  await nodes.expectSum(43, 'b');
  await nodes.change(toJointConsensus({ ...clusterOf(['a', 'c']), nonVoters: ['b'] }, ['b'], []));
  await nodes.reach(44);
  await nodes.expectSum(44, ...all);
  await nodes.stop(...all);
  expect(await isCopy(nodes, 'b')).toBe(false);
  await nodes.start('b', 'c');
  await nodes.reach(45);
});

it('old files that are written over a folder make it a copy', async () => {
  const nodes = await cluster(['a']);
  nodes.putCopy('backup', 'a');
  await nodes.start('a');
  await nodes.reach(42);
  await nodes.stop('a');
  cpSync(nodes.folder('backup'), nodes.folder('a'), { recursive: true });
  expect(await isCopy(nodes, 'a')).toBe(true);
});

it('so do the files of a running node, once that run has stopped', async () => {
  const nodes = await cluster(['a']);
  await nodes.start('a');
  await nodes.reach(3);
  const filter = (path: string) => !path.includes('lock-');
  cpSync(nodes.folder('a'), nodes.folder('backup'), { recursive: true, filter });
  await nodes.reach(42);
  await nodes.stop('a');
  for (const name of readdirSync(nodes.folder('backup'))) {
    writeFileSync(join(nodes.folder('a'), name), readFileSync(join(nodes.folder('backup'), name)));
  }
  expect(await isCopy(nodes, 'a')).toBe(true);
});

it('a copy stays one when it is read, or is the source of a seed', async () => {
  const nodes = await cluster(['a']);
  nodes.putCopy('a');
  const survivor = await nodes.open('a');
  await seedStore(await nodes.open('z'), survivor, ['a']);
  await survivor.close();
  expect([await isCopy(nodes, 'a'), await isCopy(nodes, 'a')]).toEqual([true, true]);
});

it('a seeded folder may be copied to its machine', async () => {
  const nodes = new LoopNodes(all);
  for (const id of all) {
    await seedStore(await nodes.open(id), { position: { term: 1, index: 5 }, data: 7 }, all);
    nodes.putCopy(id);
    expect(await isCopy(nodes, id)).toBe(false);
  }
  await nodes.start(...all);
  expect(await nodes.onLeader((machine) => machine.read())).toBe(7);
});

it('a folder without an identity is no copy, and gets one when it is opened', async () => {
  const nodes = await cluster(['a']);
  for (const name of readdirSync(nodes.folder('a'))) {
    if (name.startsWith('identity-')) rmSync(join(nodes.folder('a'), name));
  }
  nodes.putCopy('a');
  expect(await isCopy(nodes, 'a')).toBe(false);
  nodes.putCopy('a');
  expect(await isCopy(nodes, 'a')).toBe(true);
});

it("only the start rules make a folder a replica's, and it stays one", async () => {
  const nodes = await cluster(['a']);
  const isOfReplica = async (): Promise<unknown> => {
    const store = await nodes.open('a');
    await store.close();
    return store.isOfReplica?.();
  };
  expect(await isOfReplica()).toBe(false);
  const store = await nodes.open('a');
  await store.saveIdentity();
  await store.close();
  expect([await isOfReplica(), await isOfReplica()]).toEqual([true, true]);
});
