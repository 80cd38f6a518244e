/** One node: the operator, its four adapters, and TLS. */
import { createServer } from 'node:https';
import { concatMap, fromEvent, interval, merge, pipe, shareReplay, takeUntil } from 'rxjs';
import { loop, raft, selectStatus, type Input } from 'rxraft';
import { Certificates } from 'rxraft/certificates';
import { clock, turnScheduler } from 'rxraft/clock';
import { valueCodec } from 'rxraft/codec';
import { acceptPeers, websocketNetwork } from 'rxraft/network/websocket';
import { stateMachine } from 'rxraft/state-machine';
import { initialState, reducerOf, type Command, type State } from './model.js';
import { codecs, founders, home, openStore, peers } from './place.js';

export type FeedNode = Awaited<ReturnType<typeof createNode>>;

/** Subscribing to `status$` starts the node. It completes after SIGTERM. */
export async function createNode(cluster: string, id: string, release: number) {
  const store = await openStore(cluster, id);

  const tls = new Certificates(`${home}/certs/${id}`);
  tls.checkNode(id);
  const server = createServer(tls.serverOptions(), (_, response) => response.writeHead(404).end());
  const sockets = acceptPeers(server, { isPeer: (request) => tls.peerOf(request) !== null });
  const addressOf = (peer: string) => peers.get(peer);
  const network = websocketNetwork({ ...codecs, cluster, id, tls, sockets, peers: addressOf });

  const batches = valueCodec<readonly Command[]>();
  const machine = stateMachine({
    reducer: reducerOf(release),
    initialState,
    pack: (commands) => batches.encode(commands),
    unpack: (bytes: Uint8Array) => batches.decode(bytes),
    scheduler: turnScheduler,
  });

  // On a follower, the transfer rejects at once.
  const stop$ = merge(fromEvent(process, 'SIGTERM'), fromEvent(process, 'SIGINT')).pipe(
    concatMap(() => machine.transferLeadership(null).catch(() => null)),
  );

  const initial = founders.includes(id) ? { initialVoters: founders } : {};
  const core = raft({ id, ...initial, ...store.recovered });
  const action$ = loop(pipe(takeUntil<Input<Uint8Array, State>>(stop$), core), {
    clock: clock({ electionTimeoutMs: 1000 }),
    storage: store.storage,
    network,
    stateMachine: machine.adapter,
  });
  const status$ = action$.pipe(selectStatus(), shareReplay({ bufferSize: 1, refCount: false }));

  interval(5000).subscribe(() => {
    try {
      if (tls.reload().isNew) server.setSecureContext(tls.serverOptions());
    } catch (error) {
      console.error(`${id} keeps its old certificate: ${String(error)}`);
    }
  });

  return { cluster, id, release, machine, store, tls, server, status$ };
}
