/** The waits between nodes are long enough for an administrator's work on a slow cluster. */
import { afterEach, describe, expect, it } from 'vitest';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';
import type { Conditions } from './slow-nodes.js';
import { SlowNodes } from './slow-nodes.js';

afterEach(cleanUp);

const situations: readonly (readonly [string, Conditions])[] = [
  ['a round trip of 600 ms and TLS', { roundTripMs: 600, hasTls: true }],
  ['syncs of 900 ms', { syncMs: 900 }],
  [
    'a round trip of 1.5 s, TLS and a longer election timeout',
    { roundTripMs: 1500, hasTls: true, flags: ['--election-timeout-ms', '4000'] },
  ],
];

const poll = { timeout: 150_000, interval: 200 };

describe.each(situations)('a cluster with %s', { timeout: 400_000 }, (_, conditions) => {
  it('adds a node that gets a snapshot, transfers to it, and outlasts its stop', async () => {
    const flags = ['--snapshot-every', '2', ...(conditions.flags ?? [])];
    const cluster = await SlowNodes.launch({ ...conditions, flags });
    const { newcomer, newAddress } = cluster;
    const near = cluster.otherThan(newcomer);
    await cluster.write(near);
    // Behind a snapshot, a leader keeps 16 MiB of entries.
    await Promise.all(Array.from({ length: 20 }, () => cluster.write(near, new Uint8Array(1e6))));

    cluster.launch(newcomer);
    await newcomer.run.waitForOutput(/listens/);
    await cluster.command(near, 'add', newcomer.id, newAddress, '--timeout', '120');
    await cluster.write(newcomer);
    expect(newcomer.run.output).toContain("installed the leader's snapshot");
    await cluster.command(near, 'transfer', newcomer.id, '--timeout', '60');
    await expect.poll(() => cluster.status(newcomer), poll).toMatchObject({ role: 'leader' });

    await newcomer.stop();
    await cluster.write(near);
  });

  it('takes back a voter that has lost its disk', async () => {
    const cluster = await SlowNodes.launch(conditions);
    for (const node of cluster.voters) await cluster.write(node);
    const follower = cluster.otherThan(await cluster.leader());

    await follower.stop('SIGKILL');
    follower.folder = temporaryFolder();
    cluster.launch(follower);

    await expect.poll(() => follower.run.output, poll).toMatch(/and is a voter/);
  });
});
