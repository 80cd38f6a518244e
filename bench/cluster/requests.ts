/** The requests to the key-value store. `peers/etcd/main.go` has those that etcd is asked. */
import { first, firstValueFrom } from 'rxjs';
import type { KeyValueStore } from '../../adapters/data/key-value/client.js';

type Store = KeyValueStore<string, string>;
type Request = (store: Store, key: number, value: string, keys: number) => Promise<unknown>;

/** A block is the keys that differ only in their last two digits. */
export const blockKeys = 100;

export function keyName(key: number): string {
  return `${key}`.padStart(8, '0');
}

function blockOf(key: number): { readonly prefix: string } {
  return { prefix: keyName(key).slice(0, -2) };
}

const put: Request = (store, key, value) => store.put(keyName(key), value);

export const requests = {
  put,
  fill: put,
  paced: put,
  /** Here, the number is that of a block. */
  fillBlocks: (store, block, value) => {
    const keys = Array.from({ length: blockKeys }, (_, at) => keyName(block * blockKeys + at));
    return store.transaction({ operations: keys.map((key) => ({ put: key, value })) });
  },
  get: (store, key) => store.get(keyName(key)),
  putWithTtl: (store, key, value) => store.put(keyName(key), value, { ttlMs: 86_400_000 }),
  transaction: async (store, one, value, keys) => {
    const both = [one, (one + (keys >> 1)) % keys].map(keyName);
    const { outcome } = await store.transaction({
      checks: both.map((key) => ({ key, value })),
      operations: both.map((key) => ({ put: key, value })),
    });
    if (outcome !== 'done') throw new Error('a check has failed: fill the store first');
  },
  list: async (store, key) => {
    const { entries } = await store.list(blockOf(key));
    if (entries.length !== blockKeys) throw new Error('keys are missing: fill the store first');
  },
  count: (store, key) => store.count(blockOf(key)),
  /** Adds the key that it deletes, so that the store keeps its size. */
  deleteRange: async (store, key, value) => {
    const prefix = `${keyName(key)}+`;
    await store.put(prefix, value);
    await store.deleteRange({ prefix });
  },
  watch: (store, key) =>
    firstValueFrom(
      store
        .watch$(blockOf(key), { after: 0 })
        .pipe(first((event) => event.type === 'current' && event.isLast)),
    ),
} satisfies Record<string, Request>;
