/** The client `rxraft/key-value`, from the same build as the program. */
import { pathToFileURL } from 'node:url';
import { WebSocket } from 'ws';
import type { keyValueClient, KeyValueClient } from '../../../../adapters/data/key-value/client.js';
import type { RequestError } from '../../../../adapters/errors.js';
import type {
  ClientRequest,
  ClientConnection,
  ClientOptions,
  Outcome,
  ClientInterface,
} from './client-interface.js';
import { timeoutMs } from './client-interface.js';

export const typedClient: ClientInterface = {
  name: 'typed',
  sequences: 2,
  maxConcurrent: 1,
  maxPauseMs: 60,
  open: (options) => new TypedConnection(options),
};

type Store = KeyValueClient<string, string>;

/** What a user of the package imports from `rxraft/key-value`. */
interface BuiltPackage {
  readonly keyValueClient: typeof keyValueClient;
  readonly RequestError: typeof RequestError;
}

function importBuilt(program: string): Promise<BuiltPackage> {
  return import(
    new URL('../data/key-value/client.js', pathToFileURL(program)).href
  ) as Promise<BuiltPackage>;
}

class TypedConnection implements ClientConnection {
  private store: Store | null = null;
  private urls: readonly string[] = [];

  private readonly built: Promise<BuiltPackage>;

  constructor(private readonly options: ClientOptions) {
    this.built = importBuilt(options.program);
  }

  async send(request: ClientRequest): Promise<Outcome> {
    const built = await this.built;
    try {
      return await outcomeOf(this.clientOf(built), request);
    } catch (error) {
      if (!(error instanceof built.RequestError)) throw error;
      return { outcome: error.outcome === 'unknown' ? 'unknown' : 'fail' };
    }
  }

  disconnect(): void {
    this.store?.close();
    this.store = null;
  }

  /** Keeps the client until none of its nodes exists any more. */
  private clientOf(built: BuiltPackage): Store {
    const nodes = this.options.nodes();
    if (!this.urls.some((url) => nodes.includes(url))) this.disconnect();
    if (this.store !== null) return this.store;
    this.urls = nodes;
    this.store = built.keyValueClient(nodes, { webSocket: WebSocket, timeoutMs });
    return this.store;
  }
}

async function outcomeOf(store: Store, { op, key, ...request }: ClientRequest): Promise<Outcome> {
  const { expected, isStale } = request;
  const value = request.value ?? '';
  switch (op) {
    case 'get': {
      const consistency = isStale === true ? 'stale' : 'linearizable';
      return { outcome: 'ok', result: (await store.get(key, { consistency })) ?? null };
    }
    case 'put':
      await store.put(key, value);
      return { outcome: 'ok' };
    case 'delete':
      if (expected !== undefined) return set(store, key, expected, undefined);
      return (await store.delete(key)) === 'done'
        ? { outcome: 'ok' }
        : { outcome: 'ok', result: null };
    case 'cas':
      return set(store, key, expected, value);
  }
}

async function set(
  store: Store,
  key: string,
  expected: ClientRequest['expected'],
  next: string | undefined,
): Promise<Outcome> {
  const result = await store.compareAndSet(key, expected ?? undefined, next);
  return { outcome: result === 'done' ? 'ok' : 'fail' };
}
