/** Clients of the baseline work with a cluster that this version has founded. */
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { cleanUp } from '../clusters/processes/cluster.js';
import { baseline, current } from './versions.js';
import { countDuring, expectCount, workloadsOf } from './workloads.js';

afterEach(cleanUp);

const workloads = await workloadsOf(baseline);

it.each(workloads)('clients write to $name, and follow it at each node', async (workload) => {
  const { addresses } = await current.cluster(workload.program);
  const seen = addresses.map(() => 0);
  for (const [at, address] of addresses.entries()) {
    const following = workload.connect([address]).value$.subscribe((value) => (seen[at] = value));
    onTestFinished(() => following.unsubscribe());
  }
  const count = await countDuring(workload.connect(addresses), (moreWrites) => moreWrites());
  await expect.poll(() => seen).toEqual([count, count, count]);
  await expectCount(workload, addresses, count);
});
