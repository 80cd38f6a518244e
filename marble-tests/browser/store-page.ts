/** The script of a page that uses the key-value store. Tests call it by way of `openStore`. */
import { keyValueClient } from '../../adapters/data/key-value/client.js';
import { RequestError } from '../../adapters/errors.js';

export interface StorePage {
  /** The values of `color` that `watch$` has emitted. */
  readonly seen: (string | undefined)[];
  put(value: string): Promise<string>;
  compareAndSet(expected: string, next: string): Promise<string>;
  get(): Promise<string | undefined>;
}

/** Turns errors into text, because playwright can't return error objects from a page. */
async function outcomeOf(work: () => Promise<string>): Promise<string> {
  try {
    return await work();
  } catch (error) {
    return error instanceof RequestError ? error.outcome : String(error);
  }
}

export function openStore(nodes: readonly string[]): StorePage {
  const store = keyValueClient(nodes);
  const seen: (string | undefined)[] = [];
  store.watch$({ key: 'color' }).subscribe((event) => {
    if (event.type !== 'lost' && 'changes' in event) {
      seen.push(...event.changes.map(({ value }) => value));
    }
  });
  return {
    seen,
    put: (value) => outcomeOf(async () => store.put('color', value).then(() => 'done')),
    compareAndSet: (expected, next) =>
      outcomeOf(() => store.compareAndSet('color', expected, next)),
    get: () => store.get('color'),
  };
}

(globalThis as unknown as { openStore: typeof openStore }).openStore = openStore;
