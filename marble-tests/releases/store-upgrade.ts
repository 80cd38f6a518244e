/** What the store does before and after its last node is upgraded. */
import { expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { KeyValueStore } from '../../adapters/key-value/client.js';
import { keyValueClient } from '../../adapters/key-value/client.js';
import { temporaryFolder } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Nodes } from '../cluster/nodes.js';
import { current, second } from './versions.js';
import { keyValueClient as oldClient } from './workloads.js';

const patience = { timeout: 30_000 };
const options = { webSocket: WebSocket };

/** In the order of their bytes, which is not that of JavaScript's strings. */
const oldKeys = ['', '10', '9', 'B', 'a', 'é', '～', '😀'].map((name) => `old/${name}`);

function connect(addresses: readonly string[]): KeyValueStore<string, string> {
  const store = keyValueClient(addresses, options);
  onTestFinished(store.close);
  return store;
}

export async function putOldKeys(addresses: readonly string[]): Promise<void> {
  const store = oldClient(addresses, options);
  onTestFinished(store.close);
  for (const key of [...oldKeys].reverse()) await store.put(key, key);
}

export async function expectOldKeys(addresses: readonly string[]): Promise<void> {
  const { list } = connect(addresses);
  await expect
    .poll(async () => (await list({ prefix: 'old/' })).entries, patience)
    .toEqual(oldKeys.map((key) => ({ key, value: key, revision: 1 })));
}

/** Only n3 runs the release. Each node refuses, under an old leader and under a new one. */
export async function expectRefusals({ addresses }: Nodes): Promise<void> {
  for (const leader of ['n3', 'n1']) {
    await expect
      .poll(() => current.rxraft('transfer', leader, '--nodes', addresses.join()), patience)
      .toBeDefined();
    const requests = addresses.flatMap((address) => {
      const store = connect([address]);
      const operations = [{ put: 'old/refused', value: '' }];
      return [
        store.list(),
        store.transaction({ operations }),
        store.put('old/refused', '', { ttlMs: 1e6 }),
      ];
    });
    const message: unknown = expect.stringMatching(/upgrade, start or remove (n3|those)/);
    expect(await Promise.allSettled(requests)).toMatchObject(
      requests.map(() => ({ reason: { outcome: 'notApplied', message } })),
    );
  }
}

export async function expectUpgraded(cluster: Nodes): Promise<void> {
  await expectOldKeys(cluster.addresses);
  await expectOldWatcher(cluster.addresses);
  const { entries } = await connect(cluster.addresses).list();
  await expectNoOldNode(cluster);
  for (const address of cluster.addresses) {
    const { list } = connect([address]);
    await expect
      .poll(async () => (await list({ consistency: 'stale' })).entries, patience)
      .toEqual(entries);
  }
}

async function expectOldWatcher(addresses: readonly string[]): Promise<void> {
  const watcher = oldClient(addresses, options);
  onTestFinished(watcher.close);
  const seen: unknown[] = [];
  await new Promise((resolve) =>
    watcher.watch$({ prefix: 'new/' }).subscribe((event) => {
      if (event.type === 'watching') resolve(event);
      if (event.type === 'changes')
        seen.push(event.changes.map(({ key, value }) => `${key}=${value}`));
    }),
  );
  const operations = [
    { put: 'new/a', value: '1' },
    { put: 'new/b', value: '2', ttlMs: 100 },
  ];
  await connect(addresses).transaction({ operations });
  await expect.poll(() => seen, patience).toEqual([['new/a=1', 'new/b=2'], ['new/b=undefined']]);
}

/** The release can neither join, nor open a folder. That folder still works afterwards. */
async function expectNoOldNode(cluster: Nodes): Promise<void> {
  const nodes = cluster.addresses.join();
  const [address = ''] = await freeAddresses(1);
  const place = ['--id', 'n4', '--data', temporaryFolder(), '--listen', address];
  await second.start(['node', ...place, '--join', nodes]).waitForOutput(/listens on/);
  await expect(current.rxraft('add', 'n4', address, '--nodes', nodes)).rejects.toThrow(
    'n4 runs an older rxraft',
  );

  await cluster.stop('SIGTERM', [1]);
  const old = cluster.at(1).launch(second.runs());
  expect((await old.ended).code).toBeGreaterThan(0);
  expect(old.output).toContain('start the node with the version that wrote it');
  await cluster.start([1]);
}
