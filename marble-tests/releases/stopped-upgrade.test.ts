/** A cluster of a release before the baseline upgrades with all nodes stopped. */
import { afterEach, it } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { appWorkload, expectTriggerTotal, untilTriggerRuns } from './pages.js';
import {
  baseline,
  current,
  releasesWithApps,
  releasesWithFiles,
  releasesWithTriggers,
  second,
} from './versions.js';
import { countDuring, expectCount, workloadsOf } from './workloads.js';

afterEach(cleanUp);

it('a replica of 0.2 keeps its writes', async () => {
  const [[, before], [, now]] = [await workloadsOf(second), await workloadsOf(current)];
  const cluster = await second.cluster(before.program);
  const count = await countDuring(before.connect(cluster.addresses), (moreWrites) => moreWrites());
  await cluster.stop('SIGTERM');

  await cluster.start([0, 1, 2], current.runs(now.program));
  await expectCount(now, cluster.addresses, count);
});

// An app of 0.3 or 0.4 gets its trigger with the upgrade.
it.each(releasesWithApps.slice(0, releasesWithApps.indexOf(baseline)))(
  'an app of $number keeps its records and timers, and its trigger counts exactly',
  async (release) => {
    const [before, now] = [await appWorkload(release), await appWorkload(current)];
    const hasTrigger = releasesWithTriggers.includes(release);
    const cluster = await release.cluster(before.program, [
      ...(releasesWithFiles.includes(release) ? ['--on-disk'] : []),
      ...(hasTrigger ? ['--trigger'] : []),
    ]);
    const { addresses } = cluster;
    if (hasTrigger) await untilTriggerRuns(addresses);
    const count = await countDuring(before.connect(addresses), (moreWrites) => moreWrites());
    await cluster.stop('SIGTERM');

    await cluster.start([0, 1, 2], { ...current.runs(now.program), flags: ['--trigger'] });
    await untilTriggerRuns(addresses);
    await expectCount(now, addresses, count);
    await expectTriggerTotal(addresses, ((hasTrigger ? count : 0) + 1) * now.writesPerStep);
  },
);
