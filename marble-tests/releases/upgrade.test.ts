/** Upgrades a cluster of a release node by node, while its clients write and follow. */
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import { MixedCluster } from './mixed-cluster.js';
import { appWorkload } from './pages.js';
import { expectRefusals, expectUpgraded, putOldKeys } from './store-upgrade.js';
import { commandLine, current, releasesWithApps, second, type Version } from './versions.js';
import { countDuring, expectCount, type Workload, workloads, workloadsOf } from './workloads.js';

type Restart = readonly [node: number, version: Version, disk?: 'empty'];

const upgrades: Record<string, readonly Restart[]> = {
  'one node goes back before the others follow': [
    [0, current],
    [0, second],
    [0, current],
    [1, current],
    [2, current],
    [0, current],
  ],
  'nodes of both versions return with empty disks': [
    [0, current, 'empty'],
    [1, current],
    [2, second, 'empty'],
    [1, current, 'empty'],
    [2, current],
    [0, current, 'empty'],
  ],
};

afterEach(cleanUp);

async function upgrade(
  workload: Workload,
  release: Version,
  restarts: readonly Restart[],
): Promise<void> {
  const cluster = await MixedCluster.start(workload.program, release);
  const isOldStore = workload.program === commandLine && release === second;
  if (isOldStore) await putOldKeys(cluster.addresses);
  const counter = workload.connect(cluster.addresses);
  const seen: number[] = [];
  const following = counter.value$.subscribe((value) => seen.push(value));
  onTestFinished(() => following.unsubscribe());

  const count = await countDuring(counter, async (moreWrites) => {
    await moreWrites();
    for (const [node, version, disk] of restarts) {
      if (isOldStore && node === 2 && version === current) await expectRefusals(cluster);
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
  if (isOldStore) await expectUpgraded(cluster);
}

describe.each(workloads)(
  'an upgrade of $name from 0.2 loses no write',
  { timeout: 300_000 },
  (workload) => {
    it.each(Object.entries(upgrades))('when %s', (_, restarts) =>
      upgrade(workload, second, restarts),
    );
  },
);

describe.each(releasesWithApps)(
  'an upgrade from $number',
  { timeout: 300_000 },
  async (release) => {
    const all = [...(await workloadsOf(release)), await appWorkload(release)];

    it.each(all)('loses no write of $name, and neither does the way back', (workload) =>
      upgrade(workload, release, [
        [0, current],
        [1, current, 'empty'],
        [2, current],
        [0, release],
        [1, release, 'empty'],
      ]),
    );
  },
);
