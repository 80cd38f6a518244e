/** Upgrades a cluster of a release node by node, while its clients write and follow. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { temporaryFolder, untilReady } from '../cluster/cluster.js';
import { appWorkload } from './pages.js';
import { expectRefusals, expectUpgraded, putOldKeys } from './store-upgrade.js';
import {
  commandLine,
  current,
  releases,
  releasesWithFiles,
  second,
  type Version,
} from './versions.js';
import { countDuring, expectCount, type Workload, workloadsOf } from './workloads.js';

type Restart = readonly [node: number, version: Version, disk?: 'empty'];

interface Upgrade {
  readonly title: string;
  readonly release: Version;
  readonly workload: Workload;
  readonly restarts: readonly Restart[];
  readonly onDisk: boolean;
  /** The gate has one upgrade for each release, and the campaign has the others. */
  readonly isInGate: boolean;
}

const storiesOfSecond: Record<string, readonly Restart[]> = {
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

const thereAndBack = (release: Version): Restart[] => [
  [0, current],
  [1, current, 'empty'],
  [2, current],
  [0, release],
  [1, release, 'empty'],
];

async function upgradesFrom(release: Version): Promise<Upgrade[]> {
  const [store, replica] = await workloadsOf(release);
  if (release === second) {
    return [store, replica].flatMap((workload) =>
      Object.entries(storiesOfSecond).map(([story, restarts], at) => ({
        title: `0.2 loses no write of ${workload.name} when ${story}`,
        release,
        workload,
        restarts,
        onDisk: false,
        isInGate: workload === replica && at === 0,
      })),
    );
  }
  const app = await appWorkload(release);
  const hasFiles = releasesWithFiles.includes(release);
  const upgradeOf = (workload: Workload, onDisk: boolean): Upgrade => ({
    title:
      `${release.number}${onDisk ? ' on disk' : ''} loses no write of ${workload.name}, ` +
      'and neither does the way back',
    release,
    workload,
    restarts: thereAndBack(release),
    onDisk,
    isInGate: hasFiles ? workload === store && onDisk : workload === app,
  });
  return [
    ...[store, replica, app].map((workload) => upgradeOf(workload, false)),
    ...(hasFiles ? [store, app] : []).map((workload) => upgradeOf(workload, true)),
  ];
}

export const upgrades = (await Promise.all(releases.map(upgradesFrom))).flat();

export async function expectUpgrade({
  release,
  workload,
  restarts,
  onDisk,
}: Upgrade): Promise<void> {
  const cluster = await release.cluster(workload.program, onDisk ? ['--on-disk'] : []);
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
      if (disk === 'empty') cluster.at(node).folder = temporaryFolder();
      const run = cluster.at(node).launch(version.runs(workload.program));
      await untilReady(cluster.addresses);
      await moreWrites();
      expect(existsSync(join(cluster.at(node).folder, 'records.sqlite'))).toBe(onDisk);
      // A node that stops just after a snapshot can have an older file, in any version.
      expect(run.output).not.toMatch(/because their file (?!is older than the snapshot)/);
    }
  });

  await expect.poll(() => seen.at(-1)).toBe(count);
  expect(seen).toEqual([...seen].sort((a, b) => a - b));
  await expectCount(workload, cluster.addresses, count);
  if (isOldStore) await expectUpgraded(cluster);
}
