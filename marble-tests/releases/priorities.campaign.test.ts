/** A rolling upgrade in a cluster with a preferred node. */
import { afterEach, expect, it } from 'vitest';
import { clusterReport } from '../../adapters/tools/cli/cluster/status.js';
import { cleanUp, untilReady } from '../clusters/processes/cluster.js';
import { baseline, current, type Version } from './versions.js';
import { countDuring, expectCount, workloadsOf } from './workloads.js';

afterEach(cleanUp);

it.each([
  ['first', [0, 1, 2], []],
  ['last', [2, 1, 0], []],
  ['first, with a longer election timeout', [0, 1, 2], ['--election-timeout-ms', '5000']],
])(
  'the preferred node leads after each step of an upgrade in which it is the %s',
  { timeout: 300_000 },
  async (_, order, newFlags) => {
    const [workload] = await workloadsOf(baseline);
    const cluster = await baseline.cluster();
    const leader = async (): Promise<unknown> => (await clusterReport(cluster.addresses)).leader;
    const restart = async (at: number, version: Version): Promise<void> => {
      await cluster.stop('SIGTERM', [at]);
      const flags = ['--priority', `${3 - at}`, ...(version === current ? newFlags : [])];
      cluster.at(at).launch({ ...version.runs(), flags });
      await untilReady(cluster.addresses);
    };
    for (const at of [0, 1, 2]) await restart(at, baseline);

    const count = await countDuring(workload.connect(cluster.addresses), async (moreWrites) => {
      for (const at of order) {
        await restart(at, current);
        await expect.poll(leader).toBe('n1');
        await moreWrites();
      }
    });

    await expectCount(workload, cluster.addresses, count);
  },
);
