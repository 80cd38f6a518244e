/** A storage adapter for Keyv 5 and 6. It has the contract of version 5, which 6 also accepts. */
import { WebSocket } from 'ws';
import type { RpcClientOptions } from '../rpc/client.js';
import type { KeyValueStore } from './client-types.js';
import { keyValueClient } from './client.js';
import { limits } from './transactions/transaction.js';

/** The options of the client apply only if the adapter is given addresses. */
export interface KeyvRxraftOptions extends RpcClientOptions {
  /** A key is stored as `PREFIX` + `NAMESPACE/KEY`. Default `keyv/`. */
  readonly prefix?: string;
}

type TextStore = Pick<
  KeyValueStore<string, string>,
  'get' | 'getEntry' | 'put' | 'delete' | 'deleteRange' | 'list'
>;

/** With the largest values, this still fits into a client's share of the pending bytes. */
const requestsAtOnce = 24;

/**
 * Takes the addresses of the nodes, or a client or node whose keys and values are text. Each
 * namespace needs its own adapter, and adapters can share a client.
 *
 *     const cache = new Keyv({ store: new KeyvRxraft(['127.0.0.1:7101', '127.0.0.1:7102']) });
 */
export class KeyvRxraft {
  /** Keyv 5 offers `iterator` only for the dialects in its own list. */
  readonly opts = { dialect: 'etcd', url: '' };
  private readonly store: TextStore;
  private readonly prefix: string;
  private readonly ownClient: KeyValueStore<string, string> | undefined;
  private readonly errorListeners: ((error: Error) => void)[] = [];
  private ownNamespace: string | undefined;
  /** A Keyv that takes the adapter calls `on`, and then sets the namespace. */
  private isAttaching = false;
  private keyvCount = 0;

  constructor(nodes: string | readonly string[] | TextStore, options: KeyvRxraftOptions = {}) {
    const { prefix = 'keyv/', ...rest } = options;
    const given = typeof nodes === 'string' ? nodes.split(/\s*,\s*/) : nodes;
    if (!Array.isArray(given) && !('getEntry' in Object(given))) {
      throw new TypeError('give the addresses of the nodes, a keyValueClient or a keyValueNode');
    }
    this.prefix = prefix;
    if ('getEntry' in given) this.store = given;
    else this.store = this.ownClient = keyValueClient(given, { webSocket: WebSocket, ...rest });
  }

  /** Set by Keyv. Throws a TypeError if that would change the namespace of another Keyv. */
  get namespace(): string | undefined {
    return this.ownNamespace;
  }

  set namespace(namespace: string | undefined) {
    const keyvCount = this.keyvCount + (this.isAttaching ? 1 : 0);
    this.isAttaching = false;
    if (keyvCount > 1 && namespace !== this.ownNamespace) {
      throw new TypeError(
        `another Keyv uses this adapter for the namespace "${this.ownNamespace ?? ''}": give ` +
          `"${namespace ?? ''}" its own KeyvRxraft. Adapters can share one keyValueClient`,
      );
    }
    this.keyvCount = keyvCount;
    this.ownNamespace = namespace;
  }

  /** A failure is also an event, because Keyv 5 turns the rejection into a miss. */
  async get<Value = string>(key: string): Promise<Value | undefined> {
    try {
      return await this.read<Value>(key);
    } catch (error) {
      this.report(error);
      throw error;
    }
  }

  /** `ttl` is in milliseconds. 0: the key does not expire. */
  async set(key: string, value: string, ttl = 0): Promise<boolean> {
    const ttlMs = ttl === 0 || ttl > limits.ttlMs ? undefined : ttl;
    if (ttl < 0) await this.delete(key);
    else await this.store.put(this.stored(key), value, { ttlMs });
    return true;
  }

  /** Keyv hides an expired value from `get` only, and the leader deletes it a little later. */
  async has(key: string): Promise<boolean> {
    const entry = await this.store.getEntry(this.stored(key));
    return entry !== undefined && (entry.expiresAt ?? Infinity) > Date.now();
  }

  async delete(key: string): Promise<boolean> {
    return (await this.store.delete(this.stored(key))) === 'done';
  }

  async getMany<Value = string>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    return inGroups(keys, (key) => this.read<Value>(key));
  }

  /**
   * Says for each entry whether it was set, and rejects if none was. Generic, because Keyv 5
   * declares no result, but passes it on to its caller.
   */
  async setMany<Result = boolean[]>(
    entries: readonly { readonly key: string; readonly value: string; readonly ttl?: number }[],
  ): Promise<Result> {
    let firstError: unknown;
    let failuresInRow = 0;
    const results = await inGroups(entries, async ({ key, value, ttl }) => {
      // Without a cluster, each further group would wait for its own timeout.
      if (failuresInRow >= requestsAtOnce) return false;
      try {
        await this.set(key, value, ttl);
        failuresInRow = 0;
        return true;
      } catch (error) {
        firstError ??= error;
        failuresInRow += 1;
        return false;
      }
    });
    if (results.includes(false)) {
      if (!results.includes(true)) throw firstError;
      this.report(firstError);
    }
    return results as Result;
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return inGroups(keys, (key) => this.has(key));
  }

  /** True: all keys existed. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    return (await inGroups(keys, (key) => this.delete(key))).every(Boolean);
  }

  /** Deletes the keys of this namespace. */
  async clear(): Promise<void> {
    await this.store.deleteRange({ prefix: this.stored('') });
  }

  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    const prefix = this.stored('');
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await this.store.list({ prefix, cursor });
      for (const { key, value } of page.entries) yield [key.slice(prefix.length), value];
      cursor = page.cursor;
    }
  }

  /** A client or node that was given to the adapter stays open. */
  disconnect(): Promise<void> {
    this.ownClient?.close();
    return Promise.resolve();
  }

  /** The event `error` reports the failures that Keyv would hide: see `get` and `setMany`. */
  on(event?: string, listener?: (error: Error) => void): this {
    if (event !== 'error' || listener === undefined) return this;
    this.errorListeners.push(listener);
    this.isAttaching = true;
    queueMicrotask(() => (this.isAttaching = false));
    return this;
  }

  private report(error: unknown): void {
    for (const listener of this.errorListeners) listener(error as Error);
  }

  private read<Value>(key: string): Promise<Value | undefined> {
    return this.store.get(this.stored(key)) as Promise<Value | undefined>;
  }

  /** The escaping keeps the namespace `a/b` out of `a`. */
  private stored(key: string): string {
    return `${this.prefix}${encodeURIComponent(this.namespace ?? '')}/${key}`;
  }
}

async function inGroups<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += requestsAtOnce) {
    results.push(...(await Promise.all(items.slice(at, at + requestsAtOnce).map(run))));
  }
  return results;
}
