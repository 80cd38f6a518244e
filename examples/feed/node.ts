/** One node: a `customReplica` on a disk, and on WebSockets with TLS. */
import { createServer } from 'node:https';
import { combineLatest, interval, map, shareReplay } from 'rxjs';
import { selectStatus } from 'rxraft';
import { Certificates } from 'rxraft/certificates';
import { acceptPeers, websocketNetwork } from 'rxraft/network/websocket';
import { customReplica } from 'rxraft/replica/custom';
import { rulesOf } from './model.js';
import { founders, home, openStore, peers } from './place.js';

export type FeedNode = ReturnType<typeof createNode>;

export function createNode(cluster: string, id: string, release: number) {
  const tls = new Certificates(`${home}/certs/${id}`);
  tls.checkNode(id);
  const server = createServer(tls.serverOptions(), (_, response) => response.writeHead(404).end());
  const sockets = acceptPeers(server, { isPeer: (request) => tls.peerOf(request) !== null });
  const node = customReplica({
    ...rulesOf(release),
    id,
    initialVoters: founders.includes(id) ? founders : [],
    store: openStore(cluster, id),
    network: websocketNetwork({ cluster, id, tls, sockets, peers: (peer) => peers.get(peer) }),
  });
  // `selectStatus` adds the lag of the peers.
  const status$ = combineLatest([node.action$.pipe(selectStatus()), node.status$]).pipe(
    map(([core, status]) => ({ ...core, ...status })),
    shareReplay({ bufferSize: 1, refCount: false }),
  );

  interval(5000).subscribe(() => {
    try {
      if (tls.reload().isNew) server.setSecureContext(tls.serverOptions());
    } catch (error) {
      console.error(`${id} keeps its old certificate: ${String(error)}`);
    }
  });

  return { cluster, node, status$, tls, server };
}
