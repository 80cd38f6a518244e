/** A storage adapter for Keyv 5 and 6. It has the contract of version 5, which 6 also accepts. */
import { WebSocket } from 'ws';
import type { RpcClientOptions } from '../../node/rpc/internal.js';
import { limits } from '../store/internal.js';
import type { KeyValueStore } from './client-types.js';
import { keyValueClient } from './client.js';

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
 * Takes the addresses of the nodes, or a client or node whose keys and values are text. Give each
 * namespace its own adapter: a shared one can't `clear`. Adapters can share a client.
 *
 * To share keys between Keyv 5 and 6, give both the same `namespace`, and version 5 `useKeyPrefix:
 * false`. `setMany` and `deleteMany` are not atomic.
 *
 * @example
 * ```ts
 * import { Keyv } from 'keyv';
 * import { KeyvRxraft } from 'rxraft/keyv';
 *
 * const cache = new Keyv({ store: new KeyvRxraft(['127.0.0.1:7101', '127.0.0.1:7102']) });
 * cache.on('error', console.error); // Keyv reports a failed `get` as a missing key.
 * await cache.set('user', { name: 'ann' }, 60_000);
 * await cache.disconnect();
 * ```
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
  private isShared = false;
  private readonly keyvs: { namespace: string | undefined }[] = [];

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

  /** Set by Keyv. Undefined while Keyvs with different namespaces share the adapter. */
  get namespace(): string | undefined {
    return this.isShared ? undefined : this.ownNamespace;
  }

  set namespace(namespace: string | undefined) {
    const [first, second] = this.keyvs;
    if (this.isAttaching) {
      const keyv = { namespace };
      this.keyvs.push(keyv);
      this.isShared ||= first !== undefined && namespace !== this.ownNamespace;
      // Keyv 5 binds the method now. Later it passes the adapter's namespace, not its own.
      const prototype = Object.getPrototypeOf(this) as KeyvRxraft;
      this.iterator = () => prototype.iterator.call(this, keyv.namespace);
    } else if (second === undefined) {
      if (first !== undefined) first.namespace = namespace;
    } else if (namespace !== this.ownNamespace) throw sharingError('changes its namespace');
    this.isAttaching = false;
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
    const [place, former] = this.placesOf(key);
    if (ttl < 0) await this.store.delete(place);
    else await this.store.put(place, value, { ttlMs });
    if (former !== undefined) await this.store.delete(former);
    return true;
  }

  /** Keyv hides an expired value from `get` only, and the leader deletes it a little later. */
  async has(key: string): Promise<boolean> {
    const entry = await this.find(key, (place) => this.store.getEntry(place));
    return entry !== undefined && (entry.expiresAt ?? Infinity) > Date.now();
  }

  async delete(key: string): Promise<boolean> {
    const deletions = this.placesOf(key).map((place) => this.store.delete(place));
    return (await Promise.all(deletions)).includes('done');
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
    if (this.isShared) throw sharingError('calls clear');
    await this.store.deleteRange({ prefix: this.prefixOf(this.ownNamespace) });
  }

  async *iterator(
    namespace = this.ownNamespace,
  ): AsyncGenerator<[key: string, value: string], void> {
    for (const each of new Set([namespace, this.ownNamespace])) {
      const prefix = this.prefixOf(each);
      for (let cursor: string | null | undefined; cursor !== null;) {
        const page = await this.store.list({ prefix, cursor });
        for (const entry of page.entries) {
          const key = entry.key.slice(prefix.length);
          if (this.namespaceOf(key) === namespace) yield [key, entry.value];
        }
        cursor = page.cursor;
      }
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
    return this.find(key, (place) => this.store.get(place)) as Promise<Value | undefined>;
  }

  private async find<T>(
    key: string,
    read: (place: string) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    const [place, former] = this.placesOf(key);
    if (former === undefined) return read(place);
    // In this order, a key that `set` moves meanwhile is found.
    const old = await read(former);
    return (await read(place)) ?? old;
  }

  /** An older shared adapter stored all keys under its last namespace. */
  private placesOf(key: string): [string] | [place: string, former: string] {
    const namespace = this.namespaceOf(key);
    const place = this.prefixOf(namespace) + key;
    return namespace === this.ownNamespace
      ? [place]
      : [place, this.prefixOf(this.ownNamespace) + key];
  }

  /** Keyv 5 begins each key with its namespace. The longest one that fits counts. */
  private namespaceOf(key: string): string | undefined {
    if (!this.isShared) return this.ownNamespace;
    const names = this.keyvs.map(({ namespace = '' }) => namespace);
    const found = names
      .filter((name) => key.startsWith(`${name}:`))
      .sort()
      .at(-1);
    if (found === undefined) throw sharingError('owns a key without a prefix');
    return found;
  }

  /** The escaping keeps the namespace `a/b` out of `a`. */
  private prefixOf(namespace = ''): string {
    return `${this.prefix}${encodeURIComponent(namespace)}/`;
  }
}

function sharingError(action: string): TypeError {
  return new TypeError(
    `several Keyvs share this adapter, and it can't tell which one ${action}: give each ` +
      'namespace its own KeyvRxraft. Adapters can share one keyValueClient',
  );
}

async function inGroups<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += requestsAtOnce) {
    results.push(...(await Promise.all(items.slice(at, at + requestsAtOnce).map(run))));
  }
  return results;
}
