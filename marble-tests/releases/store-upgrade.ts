/** The keys that release 0.2 has written, which had neither an order nor revisions. */
import { expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { second } from './versions.js';

const patience = { timeout: 30_000 };
const options = { webSocket: WebSocket };

/** In the order of their bytes, which is not that of JavaScript's strings. */
const oldKeys = ['', '10', '9', 'B', 'a', 'é', '～', '😀'].map((name) => `old/${name}`);

export async function putOldKeys(addresses: readonly string[]): Promise<void> {
  const old = await second.import<typeof import('rxraft/key-value')>('rxraft/key-value');
  const store = old.keyValueClient(addresses, options);
  onTestFinished(store.close);
  for (const key of [...oldKeys].reverse()) await store.put(key, key);
}

export async function expectOldKeys(addresses: readonly string[]): Promise<void> {
  const { list, close } = keyValueClient(addresses, options);
  onTestFinished(close);
  await expect
    .poll(async () => (await list({ prefix: 'old/' })).entries, patience)
    .toEqual(oldKeys.map((key) => ({ key, value: key, revision: 1 })));
}
