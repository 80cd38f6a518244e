/** What `import --missing` does with a batch for a store. */
import { NotApplied } from '../../errors.js';
import { limits, toKey } from '../../store/index.js';
import type { JsonBytes } from '../json.js';
import { jsonBytes } from '../json.js';
import type { JsonStore } from '../store.js';

type Store = Pick<JsonStore, 'transaction'>;

export interface Put {
  readonly put: JsonBytes;
  readonly value: JsonBytes;
  readonly ttlMs: number | undefined;
}

/** Puts the absent keys in one transaction, which checks that they still are. Counts them. */
export async function putMissing(store: Store, puts: readonly Put[]): Promise<number> {
  const firsts = new Map<string, Put>();
  for (const each of puts) {
    const key = toKey(jsonBytes.encode(each.put));
    if (!firsts.has(key)) firsts.set(key, each);
  }
  let operations = [...firsts.values()];
  for (;;) {
    operations = await absentOf(store, operations);
    if (operations.length === 0) return 0;
    const checks = operations.map(({ put }) => ({ key: put, absent: true as const }));
    const result = await store.transaction({ checks, operations });
    if (result.outcome === 'done') return operations.length;
    operations.splice(result.failedCheck, 1);
  }
}

/** Reads in halves if the stored values are too large for one transaction. */
async function absentOf(store: Store, puts: readonly Put[]): Promise<Put[]> {
  if (puts.length === 0) return [];
  try {
    const read = await store.transaction({ operations: puts.map(({ put }) => ({ get: put })) });
    return puts.filter((_, at) => read.outcome !== 'done' || read.results[at] === undefined);
  } catch (error) {
    const isLarge = error instanceof NotApplied && error.message.includes(`${limits.bytes} bytes`);
    if (!isLarge || puts.length === 1) throw error;
    const half = puts.length >> 1;
    const first = await absentOf(store, puts.slice(0, half));
    return [...first, ...(await absentOf(store, puts.slice(half)))];
  }
}
