/** A learner whose store is slow applies each entry some seconds after the others. */
import { delay, pipe, timer } from 'rxjs';
import { it } from 'vitest';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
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

it(
  'says once that slow stores have lengthened its timeouts, and names no option',
  story(
    ({ member, shows }) => {
      let writeMs = 0;
      timer(8000).subscribe(() => (writeMs = 5000));
      const store = () =>
        memoryStore(new MemoryDisk<Uint8Array, Uint8Array>(), { writeMs: () => writeMs });
      const a = member('a', 'C--------1', { store });
      for (const each of 'bc') member(each, '^', { store });
      a.answer$.subscribe();
      shows(a.end$, '-'.repeat(120));
    },
    ['a', 'b', 'c'].map((each) => new RegExp(`^${each}: .* because links or disks are slow$`)),
  ),
);
