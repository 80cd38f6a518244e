/** Plain writes, transactions and expiring keys, while the clock of each machine jumps. */
import { defer, EMPTY, merge } from 'rxjs';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import type { Store } from '../../data/key-value/bank.js';
import { repeated } from '../../data/key-value/bank.js';
import type { Cluster } from './cluster.js';
import type { User, Workload } from './workload.js';

/** It has no checks of its own: `Archives` compares each revision. */
export function clockWorkload(cluster: Cluster): Workload {
  const { random, system } = cluster;
  const offsets = new Map<string, number>();
  system.clockOffsetMs = ({ machine }) => offsets.get(machine) ?? 0;
  let writes = 0;
  let isOpen = true;
  const jump = (): void => {
    const { machine } = random.oneOf(cluster.leader, undefined) ?? cluster.any();
    offsets.set(machine, random.between(-3, 3) * random.oneOf(0, 700, 3_600_000, 1e10));
    cluster.note(`the clock of ${machine} is off by ${offsets.get(machine)} ms`);
  };
  const write = async (store: Store): Promise<void> => {
    const [key, value] = [`${random.below(8)}`, crypto.randomUUID()];
    if (random.chance(0.03)) jump();
    await random.oneOf<() => Promise<unknown>>(
      () => store.put(key, value),
      () => store.put(key, value, { ttlMs: 1000 }),
      () => store.delete(key),
      () => store.transaction({ operations: [{ put: 'last', value }, { delete: key }] }),
    )();
    writes += 1;
  };
  const userOf = (store: Store): User => {
    const write$ = defer(() => (isOpen ? write(store) : EMPTY));
    return {
      load$: merge(repeated(write$, 300), repeated(write$, 900)),
      isSettled: () => Promise.resolve(true),
    };
  };
  return {
    get writes() {
      return writes;
    },
    startNode: (options) => {
      const node = keyValueNode(options);
      return { node, ...userOf(node) };
    },
    connect: (addresses) => userOf(keyValueClient(addresses, { webSocket: WebSocket })),
    quiesce: () => void (isOpen = false),
    branch: () => clockWorkload(cluster),
  };
}
