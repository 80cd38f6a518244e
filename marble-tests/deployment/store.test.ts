/** `keyValueNode` and `keyValueClient` in a simulated deployment. */
import { merge } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../adapters/key-value/client.js';
import { keyValueNode } from '../../adapters/key-value/embedded.js';
import type { Store } from '../key-value/bank.js';
import { Bank } from '../key-value/bank.js';
import { shuffleDuties } from '../replica/shuffled-duties.js';
import type { Cluster } from './cluster.js';
import { ExpiringKeys } from './expiring-keys.js';
import { seeds } from './seeds.js';
import type { User, Workload } from './workload.js';
import { simulateWorkload } from './workload.js';

function storeWorkload(
  cluster: Cluster,
  bank = new Bank(cluster.random, cluster.hold.bind(cluster)),
  expiring = new ExpiringKeys(cluster.random, cluster.hold.bind(cluster)),
): Workload {
  const userOf = (store: Store): User => {
    const copy = new Map<string, string>();
    return {
      load$: merge(bank.use(store, copy), expiring.use(store)),
      isSettled: async () => (await expiring.count(store)) === 0 && bank.equals(store, copy),
    };
  };
  return {
    get writes() {
      return bank.counts.transfers;
    },
    startNode: (options) => {
      const node = keyValueNode(options);
      return { node, ...userOf(node) };
    },
    connect: (addresses) => userOf(keyValueClient(addresses, { webSocket: WebSocket })),
    quiesce: () => void (bank.isOpen = expiring.isOpen = false),
    branch: () => storeWorkload(cluster, bank.branch(), expiring.branch()),
  };
}

describe.each(seeds)('a store with seed %i', (seed) => {
  it.each([0, 1])('keeps sums, watches and deadlines under all faults, run %i', async (run) => {
    await expect(simulateWorkload(storeWorkload, seed, run)).resolves.toBeTypeOf('string');
  });

  it('does the same with its duties in any order', async () => {
    const shuffled = shuffleDuties(seed);
    await simulateWorkload(storeWorkload, seed, 0);
    expect(shuffled).toHaveBeenCalled();
  });
});
