/** A `customReplica` with default options rejoins on each store and each network. */
import { cpSync } from 'node:fs';
import { filter, firstValueFrom } from 'rxjs';
import type { TestContext } from 'vitest';
import { describe, it, vi } from 'vitest';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import type { Connect, Open } from './parts.js';
import { composable } from './parts.js';
import { range } from './trio.js';

const { stores, networks, newPlace } = await composable();

const program = {
  initialVoters: ['a', 'b', 'c'],
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  snapshotEvery: { entries: 5 },
  timeoutMs: 30_000,
};

/** `setAside` runs while b is stopped, and returns the store with which b returns much later. */
async function expectRejoin(
  places: readonly [Open, Open, Open],
  setAside: () => Open,
  connect: Connect,
  { expect, onTestFinished }: TestContext,
) {
  const warnings: string[] = [];
  const start = async (id: string, open: Open) => {
    const store = await open();
    const node = customReplica({
      ...program,
      id,
      priority: id === 'a' ? 1 : 'never',
      store: store as never,
      network: connect(id, store) as never,
      onWarning: (text) => warnings.push(text),
    });
    onTestFinished(() => node.stop());
    return node;
  };
  const [a, first, c] = await Promise.all([
    start('a', places[0]),
    start('b', places[1]),
    start('c', places[2]),
  ]);
  const add = (at: number) =>
    vi.waitFor(() => a.dispatch(1, { requestId: `${at}` }), { timeout: 60_000 });
  await add(0);
  await expect.poll(() => first.state).toBe(1);
  await first.stop();
  const returning = setAside();
  const second = await start('b', places[1]);
  for (const at of range(1, 12)) await add(at);
  await second.stop();

  const b = await start('b', returning);
  await firstValueFrom(b.status$.pipe(filter(({ isReady }) => isReady)));
  expect(warnings).toContain('b has an empty or copied store: it votes when it has the data');
  await c.stop();
  expect(await add(12)).toBe(13);
  await expect.poll(() => b.state).toBe(13);
}

const { memoryStore, diskStore, indexedDbStore, "the guide's store": ownStore } = stores;

describe.concurrent.each(['memoryNetwork', 'websocketNetwork', 'broadcastChannel'] as const)(
  'on %s',
  (network) => {
    it.concurrent.for(Object.entries({ memoryStore, diskStore, indexedDbStore, ownStore }))(
      'a node with an empty $0 rejoins',
      async ([, store], context) => {
        const places = [store(), store(), store()] as const;
        await expectRejoin(places, () => store(), await networks[network](), context);
      },
    );

    it.concurrent('a node with an old copy of its folder rejoins', async (context) => {
      const [folder, copy] = [newPlace(), newPlace()];
      const setAside = () => (cpSync(folder, copy, { recursive: true }), diskStore(copy));
      const places = [diskStore(), diskStore(folder), diskStore()] as const;
      await expectRejoin(places, setAside, await networks[network](), context);
    });

    it.concurrent('a node whose own store reports a copy rejoins', async (context) => {
      const [path, copy] = [newPlace(), newPlace()];
      const setAside = (): Open => {
        cpSync(path, copy);
        return async () => {
          const store = await ownStore(copy)();
          return { ...store, recovered: { ...store.recovered, isCopy: true } };
        };
      };
      const places = [ownStore(), ownStore(path), ownStore()] as const;
      await expectRejoin(places, setAside, await networks[network](), context);
    });
  },
);
