/** Clusters whose nodes listen on all addresses, or move to other ones. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, Run, stopAll, temporaryFolder, untilReady } from './cluster.js';
import { NodeProcess } from './nodes.js';

afterEach(cleanUp);

const run = (...args: string[]): Run => new Run(args);

/** Returns a function that starts nodes, each with a folder of its own. */
function nodesIn(folder: string): (id: string, listen: string, ...args: string[]) => Run {
  return (id, listen, ...args) => new NodeProcess(id, listen, args, join(folder, id)).launch();
}

it.each([
  ['--peers', 'their folders'],
  ['--join', 'their folders'],
  ['--join', 'copies'],
])('all nodes move to the addresses in %s, with %s', async (option, data) => {
  const folder = temporaryFolder();
  const start = nodesIn(folder);
  const addresses = await freeAddresses(7);
  const [before, after, fourth = ''] = [addresses.slice(0, 3), addresses.slice(3, 6), addresses[6]];
  const peersOf = (nodes: readonly string[]): string =>
    nodes.map((node, at) => `n${at + 1}=${node}`).join();
  const runs = before.map((node, at) => start(`n${at + 1}`, node, '--peers', peersOf(before)));
  await untilReady(before);
  // A change of members logs the addresses of all.
  const added = start('n4', fourth, '--join', before.join());
  await added.waitForOutput(/listens on/);
  const nodes = ['--nodes', before.join()];
  expect((await run('add', 'n4', fourth, ...nodes).ended).code).toBe(0);
  expect((await run('remove', 'n4', ...nodes).ended).code).toBe(0);
  await added.ended;
  await stopAll(runs);

  // With --join, the address of one node is enough.
  const value = option === '--peers' ? peersOf(after) : (after[0] ?? '');
  const newFolder = data === 'copies' ? temporaryFolder() : folder;
  if (newFolder !== folder) cpSync(folder, newFolder, { recursive: true });
  const moved = after.map((node, at) => nodesIn(newFolder)(`n${at + 1}`, node, option, value));
  await untilReady(after);
  await stopAll(moved.slice(0, 1));
  await untilReady(after.slice(1));
});

it('nodes move one after the other, with the old addresses of the others', async () => {
  const start = nodesIn(temporaryFolder());
  const addresses = await freeAddresses(5);
  const before = addresses.slice(0, 3);
  const peers = ['--peers', before.map((node, at) => `n${at + 1}=${node}`).join()];
  const runs = before.map((node, at) => start(`n${at + 1}`, node, ...peers));
  await untilReady(before);
  const after = addresses.slice(3);
  for (const [at, node] of after.entries()) {
    await stopAll(runs.slice(at, at + 1));
    start(`n${at + 1}`, node, '--advertise', node, ...peers);
    await untilReady([node]);
  }
  // Without the node that has not moved, the others only have the addresses in their logs.
  await stopAll(runs.slice(2));
  await untilReady(after);
});

it('a cluster of one node that listens on all addresses can grow', async () => {
  const folder = temporaryFolder();
  const [first = '', second = ''] = await freeAddresses(2);
  const start = (id: string, address: string, ...args: string[]): Run => {
    const listen = address.replace('127.0.0.1', '0.0.0.0');
    return nodesIn(folder)(id, listen, '--advertise', address, '--insecure', ...args);
  };
  start('n1', first, '--alone');
  await untilReady([first]);
  await start('n2', second, '--join', first).waitForOutput(/listens on/);
  expect((await run('add', 'n2', second, '--nodes', first).ended).code).toBe(0);
  const status = await fetch(`http://${second}/status`);
  expect(await status.json()).toMatchObject({ members: { n1: first, n2: second } });
});
