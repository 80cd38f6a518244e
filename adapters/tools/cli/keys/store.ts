/** The typed store for commands, with keys and values as they are in JSON. */
import { asyncScheduler, NEVER } from 'rxjs';
import { askStore, settleWith, storeMethods } from '../../../data/key-value/internal.js';
import type {
  Answer,
  GetOptions,
  KeyValueStore,
  ListOptions,
  Request,
  Transport,
} from '../../../data/key-value/internal.js';
import { ClusterClient } from '../../../node/replica/internal.js';
import { distantConnectMs, nodeDialer, nodeTimeouts } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { tlsOf, withClusterOf } from '../shell/client-commands.js';
import { keyOf } from '../shell/input.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';
import { jsonBytes } from '../../../data/key-value/server/internal.js';
import type { Entries } from './scan-keys.js';
import { scanKeys } from './scan-keys.js';

export type JsonStore = Omit<KeyValueStore<JsonBytes, JsonBytes>, 'watch$' | 'lease$'>;

export interface KeyReader extends Pick<JsonStore, 'get' | 'list' | 'count'> {
  /** The keys with this prefix at one revision, in pages. */
  scan(prefix: JsonBytes): AsyncIterable<Entries>;
}

export interface KeyFlags extends ClientFlags {
  readonly hex?: true;
}

export function jsonKey(text: string, { hex }: KeyFlags): JsonBytes {
  return jsonBytes.decode(keyOf(text, hex === true));
}

export function requestWithFlags(request: Request, flags: ClientFlags): Promise<Answer> {
  return withClusterOf(flags, (cluster) => askStore(cluster, request));
}

/** The first request fails at once if the cluster is down. Later ones wait for it to return. */
export async function withStore<T>(
  flags: ClientFlags,
  use: (store: JsonStore & KeyReader) => Promise<T>,
): Promise<T> {
  const dialer = nodeDialer({ tls: tlsOf(flags) });
  const settings = { ...nodeTimeouts, distantConnectMs, dialer, timeoutMs: flags.timeout * 1000 };
  let cluster: ClusterClient | undefined;
  const transport: Transport = {
    scheduler: asyncScheduler,
    ask: (request, receiver) => {
      settleWith(cluster ? askStore(cluster, request) : requestWithFlags(request, flags), receiver);
      cluster ??= new ClusterClient(flags.nodes, settings);
    },
    watch$: () => NEVER,
    closed$: NEVER,
    close: () => void cluster?.close(),
  };
  const store = storeMethods(transport, { keys: jsonBytes, values: jsonBytes });
  return use({ ...store, scan: (prefix) => scanKeys(flags, prefix) }).finally(transport.close);
}

const keysPerPage = 2000;

/** Here, `limit` is for all pages together. */
export async function* pagesOf(
  store: Pick<KeyReader, 'list'>,
  options: ListOptions<JsonBytes> & GetOptions,
): AsyncGenerator<Entries> {
  let { limit = Infinity, cursor } = options;
  while (limit > 0 && cursor !== null) {
    const page = await store.list({ ...options, cursor, limit: Math.min(limit, keysPerPage) });
    yield page.entries;
    limit -= page.entries.length;
    cursor = page.cursor;
  }
}

export function keyCount(count: number): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? 'key' : 'keys'}`;
}
