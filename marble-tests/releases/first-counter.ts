/** A counter that the code of release 0.1 writes. */
import { expect } from 'vitest';
import type { replica } from '../../adapters/node/reducer/replica.js';
import { temporaryFolder } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { first } from './versions.js';

const old = await first.import<{ replica: typeof replica }>('rxraft/adapters/replica');

export const counter = {
  id: 'a',
  snapshotEvery: { entries: 5 },
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
};
type Counter = ReturnType<typeof replica<number, number, number>>;

const add = (node: Counter, by: number) => node.dispatch(by, { requestId: `add ${by}` });

export async function count(node: Counter): Promise<void> {
  for (let by = 1; by <= 12; by += 1) await add(node, by);
  await node.stop();
}

export async function expectCounted(node: Counter): Promise<void> {
  expect([await add(node, 2), await add(node, 12), await add(node, 100)]).toEqual([3, 78, 178]);
  await node.stop();
}

export async function oldCounter(codecs = {}) {
  const nodes = { a: (await freeAddresses(1)).join() };
  const options = { ...counter, codecs, nodes, folder: temporaryFolder() };
  await count(old.replica(options));
  return options;
}
