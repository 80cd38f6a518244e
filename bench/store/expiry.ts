/** Lets many keys expire at the same time, while a client writes. */
import { setTimeout } from 'node:timers/promises';
import { WebSocket } from 'ws';
import type { KeyValueStore } from '../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { smallValues } from '../cluster/load.js';
import { eventually } from '../cluster/node-process.js';
import { keyName } from '../cluster/requests.js';
import { leaderOf, startNodes, statusOf } from '../cluster/rxraft.js';
import type { Row } from '../row.js';

const keys = 100_000;
const keysPerTransaction = 1000;
const prefix = 'expires/';

export async function massExpiry(folder: string): Promise<Row> {
  const nodes = await startNodes(folder);
  const addresses = nodes.map(({ address }) => address);
  const store = keyValueClient(addresses, { webSocket: WebSocket, timeoutMs: 120_000 });
  const term = async (): Promise<number> =>
    (await statusOf((await leaderOf(nodes)).address))?.term ?? NaN;
  try {
    // The first pass shows how long writing takes on this machine.
    const begin = Date.now();
    await putUntil(store, begin + 86_400_000);
    const deadline = Date.now() + 2 * (Date.now() - begin);
    await putUntil(store, deadline);
    const before = await term();
    await setTimeout(deadline - Date.now());
    let longestMs = 0;
    const value = await eventually(async () => {
      const sentAt = performance.now();
      await store.put('probe', '');
      longestMs = Math.max(longestMs, performance.now() - sentAt);
      return (await store.count({ prefix })) === 0 ? Date.now() - deadline : null;
    });
    const more = { elections: (await term()) - before, 'longest put, ms': longestMs };
    return { part: 'store', case: '100,000 keys expire together', unit: 'ms', value, more };
  } finally {
    store.close();
    for (const node of nodes) node.process.kill();
  }
}

async function putUntil(store: KeyValueStore<string, string>, deadline: number): Promise<void> {
  const value = 'x'.repeat(smallValues.valueBytes);
  for (let from = 0; from < keys; from += keysPerTransaction) {
    const ttlMs = deadline - Date.now();
    if (ttlMs <= 0) throw new Error(`only ${from} keys were written in time: stop other work`);
    const names = Array.from({ length: keysPerTransaction }, (_, at) => keyName(from + at));
    await store.transaction({
      operations: names.map((name) => ({ put: prefix + name, value, ttlMs })),
    });
  }
}
