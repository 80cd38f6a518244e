/** A learner whose store is slow applies each entry some seconds after the others. */
import { delay, pipe } from 'rxjs';
import { it } from 'vitest';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { story } from './group.js';

function slowStore() {
  const store = memoryStore<Uint8Array, Uint8Array>();
  return { ...store, storage: pipe(store.storage, delay(4000)) as typeof store.storage };
}

it(
  'gives a learner no vote while it is seconds behind steady writes',
  story(({ member, members, shows }) => {
    const a = member('a', 'C11111111111111111--------');
    members('bc', '        ^-------------------------');
    member('d', '          -^------------------------', { store: slowStore });
    shows(a.members$, '    pq-------------------r----', { p: 'ABC', q: 'ABCd', r: 'ABCD' });
  }),
);
