import { expect, it } from 'vitest';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';

it('warns once if the program reads the state before stored data is loaded', async () => {
  const disk = new MemoryDisk<Uint8Array, Uint8Array>();
  const warningsOfRun = async (readsEarly: boolean): Promise<string[]> => {
    const warnings: string[] = [];
    const node = customReplica({
      id: 'a',
      initialVoters: ['a'],
      initialState: { sum: 0 },
      reducer: ({ sum }: { sum: number }, n: number) => ({ state: { sum: sum + n }, result: n }),
      store: Promise.resolve(memoryStore(disk)),
      network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
      onWarning: (text) => warnings.push(text),
    });
    node.select('sum').subscribe();
    if (readsEarly) expect([node.state.sum, node.state.sum]).toEqual([0, 0]);
    await node.started;
    await node.dispatch(1);
    await node.stop();
    return warnings;
  };
  expect(await warningsOfRun(true)).toEqual([]);
  expect(await warningsOfRun(false)).toEqual([]);
  expect(await warningsOfRun(true)).toEqual([expect.stringContaining('await started')]);
});
