import { Subject } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { emptyEntries } from '../../../lib/entries.js';
import type { NetworkInput } from '../../../lib/input.js';

it('a custom replica warns once of a second leader in its term', async () => {
  const input$ = new Subject<NetworkInput<Uint8Array, Uint8Array>>();
  const onWarning = vi.fn();
  const node = customReplica({
    id: 'a',
    initialVoters: ['a', 'b', 'c'],
    initialState: 0,
    onWarning,
    reducer: (state) => ({ state, result: null }),
    store: memoryStore(),
    network: () => input$,
  });
  const call = { term: 1, round: 1, commitIndex: 0, entries: emptyEntries() };
  for (const from of ['b', 'c', 'c']) {
    input$.next({ type: 'received', message: { type: 'appendEntriesCall', from, ...call } });
  }
  input$.complete();
  await node.stop();
  expect(onWarning).toHaveBeenCalledExactlyOnceWith(
    expect.stringContaining('c is a second leader'),
  );
});
