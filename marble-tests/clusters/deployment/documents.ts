/** Values of many sizes, so that a store has many pages, which split and merge. */
import type { Observable } from 'rxjs';
import { defer, EMPTY, merge } from 'rxjs';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Hold, Store } from '../../data/key-value/bank.js';
import { repeated } from '../../data/key-value/bank.js';

const prefix = 'documents/';
const count = 40;

/** Each document has two copies, far apart. One transaction writes or deletes both. */
export function useDocuments(
  store: Store,
  random: Random,
  hold: Hold,
  isOpen: () => boolean,
): Observable<never> {
  const write = (): Promise<unknown> => {
    const name = random.below(count);
    const value = crypto.randomUUID().repeat(random.below(random.oneOf(10, 30, 30, 200)));
    const isDeleted = random.chance(0.2);
    const operations = [`${prefix}a/${name}`, `${prefix}b/${name}`].map((key) =>
      isDeleted ? { delete: key } : { put: key, value },
    );
    return store.transaction({ operations });
  };
  const check = async (): Promise<void> => {
    const consistency = random.oneOf('stale', 'linearizable');
    const { entries } = await store.list({ prefix, consistency });
    const [first, second] = [`${prefix}a/`, `${prefix}b/`].map((side) =>
      entries
        .filter(({ key }) => key.startsWith(side))
        .map(({ key, value }) => `${key.slice(side.length)} ${value}`)
        .join(),
    );
    hold(first === second, 'the copies of the documents differ in a list');
  };
  const write$ = defer(() => (isOpen() ? write() : EMPTY));
  return merge(repeated(write$, 400), repeated(defer(check), 1500));
}
