/** Slow clusters of real processes commit with the default options. Prints how long they take. */
import { randomBytes } from 'node:crypto';
import { afterEach, expect, it } from 'vitest';
import { cleanUp } from '../processes/cluster.js';
import type { Conditions } from './slow-nodes.js';
import { SlowNodes } from './slow-nodes.js';

afterEach(cleanUp);

const situations: readonly (readonly [string, Conditions, valueBytes: number])[] = [
  ['syncs of 900 ms', { syncMs: 900 }, 1],
  ['a value of 1 MB on links of 10 Mbit/s', { bitsPerSecond: 10e6 }, 1e6],
  ['a round trip of 800 ms', { roundTripMs: 800 }, 1],
  ['a round trip of 600 ms and TLS', { roundTripMs: 600, hasTls: true }, 1],
  ['a round trip of 800 ms and TLS', { roundTripMs: 800, hasTls: true }, 1],
];

it.each(situations)(
  'a cluster with %s commits, also after its leader is killed',
  { timeout: 300_000 },
  async (title, conditions, valueBytes) => {
    const cluster = await SlowNodes.launch(conditions);
    const value = randomBytes(valueBytes);
    const seconds: number[] = [];
    // At least two of these writes are forwarded.
    for (const node of cluster.voters) seconds.push(await cluster.write(node, value));
    const leader = await cluster.leader();
    const survivor = cluster.otherThan(leader);
    const before = await cluster.status(survivor);

    await leader.stop('SIGKILL');
    const failover = await cluster.write(survivor, value);
    for (let count = 0; count < 3; count += 1) await cluster.write(survivor, value);

    const after = await cluster.status(survivor);
    expect(after?.commit).toBeGreaterThanOrEqual((before?.commit ?? NaN) + 4);
    console.log(
      `${title}: the first commit ${seconds[0]} s after the launch, the next ones in ` +
        `${seconds.slice(1).join(' and ')} s; after the kill ${failover} s; term ${after?.term}`,
    );
  },
);
