/** The waits of the start rules are long enough for a slow cluster. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../processes/cluster.js';
import { slowClusters, SlowNodes } from './slow-nodes.js';

afterEach(cleanUp);

it.each(slowClusters)(
  'a cluster with %s takes back a voter that has lost its disk',
  { timeout: 400_000 },
  async (_, conditions) => {
    const cluster = await SlowNodes.launch(conditions);
    for (const node of cluster.voters) await cluster.write(node);
    const follower = cluster.otherThan(await cluster.leader());

    await follower.stop('SIGKILL');
    follower.folder = temporaryFolder();
    cluster.launch(follower);

    await expect.poll(() => follower.run.output, { timeout: 150_000 }).toMatch(/and is a voter/);
  },
);
