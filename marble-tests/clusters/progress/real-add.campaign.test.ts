/** The waits between nodes are long enough for a node that joins a slow cluster. */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../processes/cluster.js';
import { slowClusters, SlowNodes } from './slow-nodes.js';

afterEach(cleanUp);

it.each(slowClusters)(
  'a cluster with %s adds a node that needs a snapshot',
  { timeout: 400_000 },
  async (_, conditions) => {
    const flags = ['--snapshot-every', '2', ...(conditions.flags ?? [])];
    const cluster = await SlowNodes.launch({ ...conditions, flags });
    const { newcomer, newAddress } = cluster;
    const near = cluster.otherThan(newcomer);
    await cluster.write(near);
    // Behind a snapshot, a leader keeps 16 MiB of entries. With so many snapshots, one write of
    // this burst takes up to ten syncs, which is beyond a node's patience if they are slow.
    await cluster.withFastDisks(() =>
      Promise.all(Array.from({ length: 20 }, () => cluster.write(near, new Uint8Array(1e6)))),
    );

    cluster.launch(newcomer);
    await newcomer.run.waitForOutput(/listens/);
    const add = () => cluster.command(near, 'add', newcomer.id, newAddress, '--timeout', '120');
    // A snapshot and three changes can outlast the 8 s of a request if each sync is slow.
    await add().catch((error: unknown) => {
      if (conditions.syncMs && String(error).includes('safe to try again')) return add();
      throw error;
    });

    await cluster.write(newcomer);
    expect(newcomer.run.output).toContain("installed the leader's snapshot");
  },
);
