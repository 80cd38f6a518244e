/** A `customReplica` has all its features on each store with each network, without any codec. */
import { filter, firstValueFrom } from 'rxjs';
import { describe, it, vi } from 'vitest';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { seedStore } from '../../../adapters/storage/index.js';
import type { AnyStore, Open } from './parts.js';
import { composable } from './parts.js';

const { stores, networks } = await composable(() => undefined as never);
const { memoryStore, diskStore, indexedDbStore, "the guide's store": ownStore } = stores;

const ids = ['a', 'b', 'c'];
const first = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: `${sum + by} by version 1` }),
};
const second = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: `${sum + by} by version 2` }),
  version: 2,
  previous: first,
};

describe.each(['memoryNetwork', 'websocketNetwork', 'rxjs/webSocket', 'broadcastChannel'] as const)(
  'on %s',
  (network) => {
    it.concurrent.for(Object.entries({ memoryStore, diskStore, indexedDbStore, ownStore }))(
      'a cluster with %s forwards, takes a new version, refills a node, and restores a backup',
      { timeout: 120_000 },
      async ([, newPlace], { expect, onTestFinished }) => {
        const connect = await networks[network]();
        const start = (id: string, open: Open, rules = first) => {
          const node = customReplica({
            ...rules,
            id,
            initialVoters: ids,
            store: open() as never,
            network: connect(id, {} as AnyStore) as never,
            snapshotEvery: { entries: 5 },
            timeoutMs: 30_000,
            onWarning: () => undefined,
          });
          onTestFinished(() => node.stop());
          return node;
        };
        const places = ids.map(() => newPlace());
        const nodes = ids.map((id, at) => start(id, places[at] as Open));
        const restart = async (at: number, open: Open) => {
          await nodes[at]?.stop();
          const node = (nodes[at] = start(ids[at] as string, open, second));
          await firstValueFrom(node.status$.pipe(filter(({ isReady }) => isReady)));
          return node;
        };

        // Two of the three are followers.
        for (const [at, node] of nodes.entries()) {
          expect(await node.dispatch(1)).toBe(`${at + 1} by version 1`);
          for (const reader of nodes) expect(await reader.read((sum) => sum)).toBe(at + 1);
        }

        for (const [at, open] of places.entries()) {
          expect(await nodes[at]?.dispatch(0)).toBe('3 by version 1');
          await restart(at, open);
        }
        await vi.waitUntil(async () => (await nodes[0]?.dispatch(0)) === '3 by version 2', 60_000);

        const emptied = await restart(1, newPlace());
        await nodes[2]?.stop();
        expect(await emptied.dispatch(1, { requestId: 'once' })).toBe('4 by version 2');

        const backup = structuredClone(await emptied.backup());
        await emptied.dispatch(100);
        await Promise.all(nodes.map((node) => node.stop()));
        const seeded = ids.map(() => newPlace());
        for (const open of seeded) await seedStore(await open(), backup as never, ids);
        const restored = ids.map((id, at) => start(id, seeded[at] as Open, second));
        for (const [at, node] of restored.entries()) {
          expect(await node.dispatch(1, { requestId: 'once' })).toBe('4 by version 2');
          expect(await node.dispatch(1)).toBe(`${at + 5} by version 2`);
        }
        nodes.splice(0, 3, ...restored);
        expect(await (await restart(0, newPlace())).dispatch(1)).toBe('8 by version 2');
      },
    );
  },
);
