/** What a snapshot has beside the state of the application. */
import { expect, it } from 'vitest';
import { keyValueMachine } from '../../adapters/key-value/machine.js';
import { Store } from '../../adapters/store/store.js';
import { ReplicatedState } from '../../adapters/replica/state/replicated-state.js';

it('a loaded snapshot replaces the addresses of the members', async () => {
  const saved = new ReplicatedState(keyValueMachine(new Store()));
  saved.addresses.set('a', 'new:1');
  const loading = new ReplicatedState(keyValueMachine(new Store()));
  loading.addresses.set('a', 'old:1').set('removed', 'old:2');
  const replace = await loading.restore([...saved.snapshot()].map((piece) => piece.slice()));
  replace();
  expect([...loading.addresses]).toEqual([['a', 'new:1']]);
});
