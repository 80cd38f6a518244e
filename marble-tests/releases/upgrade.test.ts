/** Upgrades a cluster of the release node by node, while its clients write and follow. */
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { MixedCluster } from './mixed-cluster.js';
import { expectRefusals, expectUpgraded, putOldKeys } from './store-upgrade.js';
import { commandLine, current, release, type Version } from './versions.js';
import { countDuring, expectCount, workloads } from './workloads.js';

type Restart = readonly [node: number, version: Version, disk?: 'empty'];

const upgrades: Record<string, readonly Restart[]> = {
  'one node goes back before the others follow': [
    [0, current],
    [0, release],
    [0, current],
    [1, current],
    [2, current],
    [0, current],
  ],
  'nodes of both versions return with empty disks': [
    [0, current, 'empty'],
    [1, current],
    [2, release, 'empty'],
    [1, current, 'empty'],
    [2, current],
    [0, current, 'empty'],
  ],
};

afterEach(cleanUp);

describe.each(workloads)('an upgrade of $name loses no write', { timeout: 300_000 }, (workload) => {
  it.each(Object.entries(upgrades))('when %s', async (_, restarts) => {
    const cluster = await MixedCluster.start(workload.program, release);
    const isStore = workload.program === commandLine;
    if (isStore) await putOldKeys(cluster.addresses);
    const counter = workload.connect(cluster.addresses);
    const seen: number[] = [];
    const following = counter.value$.subscribe((value) => seen.push(value));
    onTestFinished(() => following.unsubscribe());

    const count = await countDuring(counter, async (moreWrites) => {
      await moreWrites();
      for (const [node, version, disk] of restarts) {
        if (isStore && node === 2 && version === current) await expectRefusals(cluster);
        await cluster.stop('SIGTERM', [node]);
        await moreWrites();
        if (disk === 'empty') cluster.folders[node] = temporaryFolder();
        await cluster.start(version, [node]);
        await moreWrites();
      }
    });

    await expect.poll(() => seen.at(-1), { timeout: 30_000 }).toBe(count);
    expect(seen).toEqual([...seen].sort((a, b) => a - b));
    await expectCount(workload, cluster.addresses, count);
    if (isStore) await expectUpgraded(cluster);
  });
});
