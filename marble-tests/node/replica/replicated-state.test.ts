/** What a snapshot has beside the state of the application. */
import { expect, it } from 'vitest';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { reducerMachine } from '../../../adapters/node/reducer/machine.js';
import { newestLogFormat } from '../../../adapters/node/replica/formats.js';
import { packBatch, unpackBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { Store } from '../../../adapters/data/store/store.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';

it('a loaded snapshot replaces the addresses of the members', async () => {
  const saved = new ReplicatedState(keyValueMachine(new Store()));
  saved.addresses.set('a', 'new:1');
  const loading = new ReplicatedState(keyValueMachine(new Store()));
  loading.addresses.set('a', 'old:1').set('removed', 'old:2');
  const replace = await loading.restore([...saved.snapshot()].map((piece) => piece.slice()));
  replace();
  expect([...loading.addresses]).toEqual([['a', 'new:1']]);
});

it.each([
  ['store', () => keyValueMachine(new Store())],
  [
    'reducer',
    () => reducerMachine({ id: 'a', initialState: 0, reducer: (state) => ({ state, result: 0 }) }),
  ],
])('the newest format survives a batch, and the snapshot of a %s', async (_, machine) => {
  const [saved, loading] = [new ReplicatedState(machine()), new ReplicatedState(machine())];
  for (const item of unpackBatch(packBatch([{ upgrade: newestLogFormat }]))) {
    saved.apply(item, { term: 1, index: 1, offset: 0 });
  }
  (await loading.restore(saved.snapshot()))();
  expect(loading.machine.format.active).toBe(newestLogFormat);
});
