/** What `import --missing` does with a batch for a store. */
import { NotApplied } from '../../../errors.js';
import { limits, toKey } from '../../../data/store/internal.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import type { JsonStore } from '../keys/store.js';

type Store = Pick<JsonStore, 'transaction'>;

export interface Put {
  readonly put: JsonBytes;
  readonly value: JsonBytes;
  readonly ttlMs: number | undefined;
}

/** For each put whose key exists: whether the key has its value. */
type Existing = Map<Put, boolean>;

/** Puts the absent keys in one transaction, which checks that they still are. */
export async function putMissing(store: Store, puts: readonly Put[]): Promise<Existing> {
  const existing: Existing = new Map();
  for (let operations = puts; operations.length > 0;) {
    await compare(store, operations, existing);
    const firsts = new Map<string, Put>();
    const repeated = new Map<Put, Put>();
    operations = operations.filter((each) => !existing.has(each));
    for (const each of operations) {
      const key = toKey(jsonBytes.encode(each.put));
      const first = firsts.get(key);
      if (first === undefined) firsts.set(key, each);
      else repeated.set(each, first);
    }
    const absent = [...firsts.values()];
    if (absent.length === 0) return existing;
    const checks = absent.map(({ put }) => ({ key: put, absent: true as const }));
    const result = await store.transaction({ checks, operations: absent });
    if (result.outcome === 'done') {
      for (const [each, first] of repeated) existing.set(each, isSame(each.value, first.value));
      return existing;
    }
    // The key may be gone again at the next read. Leave it alone then, too, so that this ends.
    existing.set(absent[result.failedCheck] as Put, false);
  }
  return existing;
}

/** Reads in halves if the stored values are too large for one transaction. */
async function compare(store: Store, puts: readonly Put[], existing: Existing): Promise<void> {
  try {
    const read = await store.transaction({ operations: puts.map(({ put }) => ({ get: put })) });
    for (const [at, each] of puts.entries()) {
      const entry = read.outcome === 'done' ? read.results[at] : undefined;
      if (entry !== undefined) existing.set(each, isSame(each.value, entry.value));
    }
  } catch (error) {
    const isLarge = error instanceof NotApplied && error.message.includes(`${limits.bytes} bytes`);
    if (!isLarge || puts.length === 1) throw error;
    const half = puts.length >> 1;
    await compare(store, puts.slice(0, half), existing);
    await compare(store, puts.slice(half), existing);
  }
}

function isSame(a: JsonBytes, b: JsonBytes): boolean {
  return a === b || Buffer.compare(jsonBytes.encode(a), jsonBytes.encode(b)) === 0;
}
