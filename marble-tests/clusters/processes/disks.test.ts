/**
 * Disks that are lost, or replaced by an older copy, while acknowledged writes depend on them. The
 * nodes print what "When a disk dies" in docs/guides/recovery.md says.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { isCopy } from '../../../adapters/storage/disk/copy-detection.js';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, isReady, Run, temporaryFolder, until } from './cluster.js';
import { Load } from './load.js';
import { NodeProcess, Nodes } from './nodes.js';
import { copyFiles, leaderOf, lose, put, waitUntilFull } from './disks.js';

afterEach(cleanUp);

describe('an empty disk', () => {
  it('does not vote before a leader is found: a write that one node has is not lost', async () => {
    const three = await Nodes.start();
    await three.stop('SIGKILL', [2]);
    await until('a write without n3', async () => (await put(three.at(0), 'order')) === 204);
    await three.stop('SIGKILL', [0, 1]);
    lose(three.at(1));
    three.at(1).launch();
    three.at(2).launch();
    await three.at(1).run.waitForOutput(/n2 waits for the leader of the other nodes: .*n2 lacks/);
    const areReady = await Promise.all([1, 2].map((at) => isReady(three.addresses[at])));
    expect(areReady).toEqual([false, false]);
    three.at(0).launch();
    await three.ready(0, 1, 2);
    expect((await fetch(`http://${three.addresses[1]}/kv/order`)).status).toBe(200);
    await waitUntilFull(three.at(1));
  });

  it('of a follower, then of the leader, is filled while writes go on', async () => {
    const three = await Nodes.start();
    const load = new Load(three.addresses, 'a', 4, 2);
    const leader = await leaderOf(three);
    const follower = (leader + 1) % 3;
    for (const at of [follower, leader]) {
      await three.stop('SIGKILL', [at]);
      lose(three.at(at));
      three.at(at).launch();
      await waitUntilFull(three.at(at));
    }
    await three.ready(0, 1, 2);
    // Both must be voters now.
    await three.stop('SIGKILL', [3 - leader - follower]);
    await load.more(50);
    await load.stop();
    three.at(3 - leader - follower).launch();
    await three.ready(0, 1, 2);
    expect(await load.check()).toEqual([]);
  });
});

it('an older copy of a disk is recognized, and a second node with the same id ends', async () => {
  const three = await Nodes.start();
  await three.stop('SIGKILL', [1]);
  const copy = temporaryFolder();
  copyFiles(three.at(1).folder, copy);
  three.at(1).launch();
  await three.ready(1);
  const [elsewhere = ''] = await freeAddresses(1);
  const second = await new NodeProcess('n2', elsewhere, three.at(1).flags).launch().ended;
  expect(second.code).toBe(1);
  const both = `one runs at ${three.addresses[1]}, and this one at ${elsewhere}`;
  expect(second.stderr).toContain(`two nodes have the id n2: ${both}`);
  expect(await isReady(three.addresses[1])).toBe(true);

  await three.stop('SIGKILL', [1]);
  lose(three.at(1));
  copyFiles(copy, three.at(1).folder);
  three.at(1).launch();
  await three.at(1).run.waitForOutput(/n2 gets its data .*n2 is out of date/);
  await three.at(1).run.waitForOutput(/n2 has all data up to entry \d+/);
});

it('after rxraft resync, a node with a damaged log gets the data of the others', async () => {
  const three = await Nodes.start();
  await until('a write', async () => (await put(three.at(1), 'order')) === 204);
  const resync = () => new Run(['resync', '--data', three.at(1).folder]).ended;
  expect((await resync()).stderr).toContain('another process');
  await three.stop('SIGKILL', [1]);
  writeFileSync(join(three.at(1).folder, 'log-0000000001'), 'damaged');
  expect((await three.at(1).launch().ended).stderr).toContain(
    `rxraft resync --data ${three.at(1).folder}`,
  );
  const kept =
    String((await resync()).stdout)
      .trim()
      .split('\n')
      .at(-1) ?? '';
  expect(readFileSync(join(kept, 'log-0000000001'), 'utf8')).toBe('damaged');
  expect(await isCopy(kept)).toBe(true);
  three.at(1).launch();
  await waitUntilFull(three.at(1));
  expect((await fetch(`http://${three.addresses[1]}/kv/order?stale`)).status).toBe(200);
});

it('rxraft resync refuses the folder of a node that has no others', async () => {
  const [address = ''] = await freeAddresses(1);
  const node = new NodeProcess('n1', address);
  await node.start();
  await node.stop();
  expect((await new Run(['resync', '--data', node.folder]).ended).stderr).toContain(
    'it must keep its data',
  );
});
