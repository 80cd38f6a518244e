/**
 * Transfers on slow clusters. On slow disks they need the flag: a target that is not patient yet
 * steps down before its first write is done.
 */
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../processes/cluster.js';
import { SlowNodes } from './slow-nodes.js';

afterEach(cleanUp);

it.each([
  ['a round trip of 600 ms and TLS', { roundTripMs: 600, hasTls: true }],
  [
    'syncs of 900 ms and a longer election timeout',
    { syncMs: 900, flags: ['--election-timeout-ms', '4000'] },
  ],
])(
  'a cluster with %s transfers its leadership, and commits after the stop of its leader',
  { timeout: 400_000 },
  async (_, conditions) => {
    const cluster = await SlowNodes.launch(conditions);
    for (const node of cluster.voters) await cluster.write(node);
    const first = await cluster.leader();
    const second = cluster.otherThan(first);

    await cluster.command(first, 'transfer', second.id, '--timeout', '60');
    expect((await cluster.leader()).id).toBe(second.id);

    await second.stop();
    await cluster.write(first);
  },
);
