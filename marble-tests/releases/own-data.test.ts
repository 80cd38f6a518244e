/** Processes of `loop` lose, copy and mix their folders, while clients write. */
import { cpSync, rmSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import type { Run } from '../clusters/processes/cluster.js';
import { cleanUp, temporaryFolder, untilReady } from '../clusters/processes/cluster.js';
import { NodeProcess } from '../clusters/processes/nodes.js';
import { freeAddresses } from '../free-addresses.js';
import { baseline, current } from './versions.js';
import { askAny, countDuring, expectCount, operatorWorkload as workload } from './workloads.js';

afterEach(cleanUp);

const [old, now] = [baseline.runs(workload.program), current.runs(workload.program)];

/** Each node knows all addresses. None runs yet. */
async function nodesOf(...ids: string[]) {
  const addresses = await freeAddresses(ids.length);
  const peersOf = (id: string) =>
    ids.flatMap((each, at) => (each === id ? [] : `${each}=${addresses[at]}`)).join();
  const nodes = ids.map(
    (id, at) => new NodeProcess(id, addresses[at] ?? '', ['--peers', peersOf(id)]),
  );
  return { nodes: nodes as [NodeProcess, NodeProcess, NodeProcess, NodeProcess], addresses };
}

async function expectEnd(run: Run, text: RegExp) {
  expect((await run.ended).code).toBe(1);
  expect(run.output).toMatch(text);
}

/** The steps of the error. */
async function readmit(node: NodeProcess, addresses: string[]) {
  await askAny(addresses, `/demote/${node.id}`);
  await node.start(now);
  await askAny(addresses, `/promote/${node.id}`);
}

it.each(['empty', 'a copy'])('a voter whose folder is %s elects no stale leader', async (fault) => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  const [a, b, c] = nodes;
  await Promise.all(nodes.map((node) => node.start(now)));
  const count = await countDuring(workload.connect(addresses), async (moreWrites) => {
    await moreWrites();
    await b.stop();
    const backup = temporaryFolder();
    if (fault !== 'empty') cpSync(b.folder, backup, { recursive: true });
    await b.start(now);
    await c.stop('SIGKILL');
    await moreWrites();
    await Promise.all([a.stop('SIGKILL'), b.stop('SIGKILL')]);
    rmSync(b.folder, { recursive: true });
    cpSync(backup, b.folder, { recursive: true });
    const run = b.launch(now);
    c.launch(now);
    await run.waitForOutput(/its storage is empty|b waits for a: its storage was copied/);
    b.run.kill('SIGKILL');
    await run.ended;
    await a.start(now);
    await moreWrites();
    await expectEnd(b.launch(now), new RegExp(`b is a voter .* its storage is ${fault}`));
    await readmit(b, addresses);
    await a.stop('SIGKILL');
    await moreWrites();
    await a.start(now);
  });
  await expectCount(workload, addresses, count);
});

it('a cluster starts again after all its folders were moved', async () => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  await Promise.all(nodes.map((node) => node.start(now)));
  const count = await countDuring(workload.connect(addresses), async (moreWrites) => {
    await moreWrites();
    await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
    for (const node of nodes)
      cpSync(node.folder, (node.folder = temporaryFolder()), { recursive: true });
    await Promise.all(nodes.map((node) => node.start(now)));
    await moreWrites();
  });
  await expectCount(workload, addresses, count);
});

it.each([
  ['today', now],
  ['the baseline', old],
])('one node of %s does not grow to three by a longer list', async (_, version) => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  const [a, b, c] = nodes;
  await a.start({ ...version, flags: ['--voters', 'a'] });
  const count = await countDuring(workload.connect(addresses), async (moreWrites) => {
    await moreWrites();
    await a.stop();
    await a.start(now);
    const sides = /belongs to a cluster with the voters a, b, c, but a /;
    await Promise.all([b, c].map((node) => expectEnd(node.launch(now), sides)));
    await moreWrites();
  });
  await expectCount(workload, [a.address], count);
});

it.each([
  ['today', now],
  ['the baseline', old],
])('a node that has run alone on %s ends when it is added', async (_, version) => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c', 'd');
  const [d, founders] = [nodes[3], addresses.slice(0, 3)];
  await Promise.all([
    ...nodes.slice(0, 3).map((node) => node.start({ ...version, flags: ['--voters', 'a,b,c'] })),
    d.start({ ...version, flags: ['--voters', 'd'] }),
  ]);
  await askAny([d.address], '/raise/stray/1');
  await d.stop();
  const count = await countDuring(workload.connect(founders), async (moreWrites) => {
    await moreWrites();
    await askAny(founders, '/add/d');
    await expectEnd(d.launch(now), /with the voters d, but . leads another cluster/);
    await moreWrites();
  });
  await expectCount(workload, founders, count);
});

it('a second process with the id of a running node ends', async () => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  await Promise.all(nodes.map((node) => node.start(now)));
  const [address = ''] = await freeAddresses(1);
  const count = await countDuring(workload.connect(addresses), async (moreWrites) => {
    await moreWrites();
    await expectEnd(new NodeProcess('b', address, nodes[1].flags).launch(now), /ConfigError/);
    await moreWrites();
  });
  await expectCount(workload, addresses, count);
});

it('a voter that has never run in a cluster of the baseline joins as a learner', async () => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  const [a, b, c] = nodes;
  await Promise.all([a, b].map((node) => node.start(old)));
  const count = await countDuring(workload.connect(addresses), async (moreWrites) => {
    await moreWrites();
    for (const node of [a, b]) {
      await node.stop();
      await node.start(now);
      await moreWrites();
    }
    await expectEnd(c.launch(now), /c is a voter .* its storage is empty/);
    await readmit(c, addresses);
    await moreWrites();
  });
  await expectCount(workload, addresses, count);
});

it('a node of the baseline founds a cluster together with two of today', async () => {
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  const runs = nodes.slice(0, 2).map((node) => node.launch(now));
  await runs[0]?.waitForOutput(/a waits for (b and )?c: a new cluster begins when all/);
  nodes[2].launch(old);
  await untilReady(addresses);
  const count = await countDuring(workload.connect(addresses), (moreWrites) => moreWrites());
  await expectCount(workload, addresses, count);
});

it('each node of a customReplica rejoins on an empty folder, one after the other', async () => {
  const custom = current.runs('marble-tests/releases/counter-custom.mjs');
  const { nodes, addresses } = await nodesOf('a', 'b', 'c');
  await Promise.all(nodes.map((node) => node.start(custom)));
  const count = await countDuring(workload.connect(addresses), async (moreWrites) => {
    for (const node of nodes) {
      await node.stop('SIGKILL');
      await moreWrites(3);
      node.folder = temporaryFolder();
      await node.start(custom);
    }
    await moreWrites(3);
  });
  await expectCount(workload, addresses, count);
});
