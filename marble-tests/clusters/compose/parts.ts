/** Each store and each network: ours, and those that the guide has its reader write. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Observable } from 'rxjs';
import { firstValueFrom, share, Subject } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { afterAll, vi } from 'vitest';
import { WebSocket } from 'ws';
import type { Codec } from '../../../adapters/codec/values.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import type { PeerChannel } from '../../../adapters/network/channel/channel-network.js';
import {
  broadcastChannel,
  channelNetwork,
  subjectChannel,
} from '../../../adapters/network/channel/channel-network.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import {
  acceptPeers,
  websocketNetwork,
} from '../../../adapters/network/websocket/websocket-network.js';
import { relay } from '../../../adapters/node/relay/relay.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import type { SnapshotStore, Store } from '../../../adapters/storage/index.js';
import { indexedDbStore } from '../../../adapters/storage/indexed-db-store.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { busNetwork } from '../../../examples/bus-network.js';
import { fileStore } from '../../../examples/file-store.js';
import type { Adapters } from '../../../lib/index.js';
import { ofType } from '../../../lib/index.js';
import { fakeLocks } from '../../storage/fake-locks.js';

export type AnyStore = Store<never, never> & { readonly snapshots?: SnapshotStore<never> };
export type Open = () => Promise<AnyStore>;
export type Connect = (id: string, store: AnyStore) => Adapters<never, never>['network'];

const values = valueCodec<never>();

/** Call it at the top of a test file. Our stores and networks get `codecOf()` when they open. */
export async function composable(codecOf = (): Codec<never> => values) {
  const codecs = () => ({ cluster: 'c', commands: codecOf(), snapshots: codecOf() });
  Object.assign(globalThis, await import('fake-indexeddb'));
  vi.stubGlobal('navigator', { locks: fakeLocks() });
  const base = mkdtempSync(join(tmpdir(), 'rxraft-'));
  const closings: (() => void)[] = [];
  afterAll(() => {
    for (const close of closings) close();
    rmSync(base, { recursive: true });
  });
  let places = 0;
  const newPlace = (): string => join(base, `${(places += 1)}`);
  const owner = () => ({ ...codecs(), node: 'n' });

  /** Each call makes a new place, and returns the function that opens it. */
  const stores = {
    memoryStore:
      (disk = new MemoryDisk<never, never>()): Open =>
      async () =>
        memoryStore(disk),
    diskStore:
      (folder = newPlace()): Open =>
      () =>
        diskStore({ ...owner(), folder }),
    // The types refuse this, but JavaScript does not.
    'diskStore without a codec':
      (folder = newPlace()): Open =>
      () =>
        diskStore({ ...owner(), snapshots: undefined as never, folder }),
    indexedDbStore:
      (database = newPlace()): Open =>
      () =>
        indexedDbStore({ ...owner(), database }),
    "the guide's store":
      (path = newPlace()): Open =>
      () =>
        fileStore(path),
  };

  const channels = {
    'rxjs/webSocket': async (): Promise<() => Observable<PeerChannel>> => {
      const event$ = relay({ listen: '127.0.0.1:0' }).pipe(share());
      const listening = firstValueFrom(event$.pipe(ofType('listening')));
      const running = event$.subscribe();
      closings.push(() => running.unsubscribe());
      const url = `${(await listening).url}/c`;
      return () => subjectChannel(webSocket<string>({ url, WebSocketCtor: WebSocket as never }));
    },
    broadcastChannel:
      async (place = newPlace()) =>
      () =>
        broadcastChannel(place),
  };
  const over =
    (make: () => Promise<() => Observable<PeerChannel>>) => async (): Promise<Connect> => {
      const open = await make();
      return (id) => channelNetwork({ ...codecs(), id, channels: open() });
    };

  /** Each call makes a new network for the nodes a, b and c. */
  const networks = {
    memoryNetwork: async (): Promise<Connect> => {
      const network = memoryNetwork<never, never>();
      return (id) => network.node(id);
    },
    'rxjs/webSocket': over(channels['rxjs/webSocket']),
    broadcastChannel: over(channels.broadcastChannel),
    websocketNetwork: async (): Promise<Connect> => {
      const servers = new Map(
        ['a', 'b', 'c'].map((id) => [id, createServer().listen(0, '127.0.0.1')]),
      );
      await Promise.all([...servers.values()].map((server) => once(server, 'listening')));
      closings.push(() => servers.forEach((server) => server.close()));
      const peers = (id: string) =>
        `127.0.0.1:${(servers.get(id)?.address() as AddressInfo | null)?.port}`;
      return (id, { snapshots = codecOf() }) =>
        websocketNetwork({
          ...codecs(),
          id,
          peers,
          snapshots,
          sockets: acceptPeers(servers.get(id) as Server),
        });
    },
    "the guide's network": async (): Promise<Connect> => {
      const bus$: Parameters<typeof busNetwork<never, never>>[1] = new Subject();
      return (id) => busNetwork(id, bus$);
    },
  };
  return { stores, channels, networks, newPlace };
}
