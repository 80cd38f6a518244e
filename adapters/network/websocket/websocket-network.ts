/**
 * The network over WebSockets, for Node. Each node dials the peers that it sends to, and receives
 * on the connections that peers opened, so two nodes have two connections. A message that can't be
 * sent at once is dropped, because Raft repeats it. A snapshot gets a connection of its own, and so
 * do the requests that a `customReplica` forwards, and heartbeats that would wait behind entries.
 */
import type { IncomingMessage, Server } from 'node:http';

import { finalize, mergeMap, Observable, pipe, share, Subject } from 'rxjs';
import type { NetworkAction } from '../../../lib/action.js';
import type { NodeId } from '../../../lib/position.js';
import type { Network, Transport } from '../network.js';
import { warnOfExtensions } from '../../codec/extensions.js';
import type { SnapshotStore } from '../../codec/snapshot-store.js';
import { encodedSnapshots } from '../../codec/snapshot-store.js';
import type { Codec, WithoutCodecs } from '../../codec/values.js';
import { withCodecs } from '../../codec/values.js';
import type { Reports } from '../lasting-faults.js';
import { delayCommitUpdates } from '../commit-updates.js';
import { withWarnings } from '../lasting-faults.js';
import { networkOperator, withoutClusterId } from '../network.js';
import { encodeNote } from '../tried-note.js';
import { runsTwice } from '../runs.js';
import { Group, joinServer, serverOfSockets } from './group.js';
import { acceptor } from './incoming.js';
import { onlyLocalPeers } from './loopback.js';
import type { Defaulted, PeerSocket, Settings, WebsocketNetworkOptions } from './options.js';
import { defaultMaxFrameBytes, settingsOf } from './options.js';
import type { PeerLink } from './outgoing.js';
import { peerLink } from './outgoing.js';
import { peerSockets } from './peer-route.js';
import { SnapshotReceiver, transferSnapshot } from './snapshot.js';
import { socketCodec } from './socket-codec.js';
import { SocketStreams } from './streams.js';
import { startRun } from './twins.js';

export { ConfigError } from '../../../lib/config.js';
export { EntryTooLarge } from '../../codec/messages.js';
export type { HandshakeFault, Network, NetworkEvent, UnsentReason } from '../network.js';
export type { OpenedSocket, PeerSocket, WebsocketNetworkOptions } from './options.js';

type Options<C, S> = Omit<WebsocketNetworkOptions<C, S>, 'snapshots'> & {
  /** The codec that the store has. For the files of `saveAndLoad`, pass `store.snapshots`. */
  readonly snapshots: Codec<S> | SnapshotStore<S>;
};

/** The network of a `customReplica`, over WebSockets. It carries bytes, so it needs no codecs. */
export function websocketNetwork(
  options: WithoutCodecs<Options<Uint8Array, Uint8Array>>,
): Network<Uint8Array, Uint8Array>;
/**
 * The network adapter of one node. Faults of peers and lost messages are reported to `onEvent`, and
 * never error the stream. An error of `sockets` or of `onEvent`, a command that can't be encoded
 * and an entry that is larger than a frame (`EntryTooLarge`) do. All connections are closed when
 * the actions complete or it is unsubscribed. Throws a RangeError for an option out of range.
 *
 * It errors with a ConfigError if a peer is connected to an older process with this node's id.
 *
 *     actions          -m-----i------|      m: sendMessage, i: installSnapshot
 *     inputs           ---r-------s--|      r: received, s: snapshotSent
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import { valueCodec } from 'rxraft/codec';
 * import { acceptPeers, websocketNetwork } from 'rxraft/network/websocket';
 *
 * const addresses: Record<string, string> = { b: '127.0.0.1:7002', c: '127.0.0.1:7003' };
 * const server = createServer().listen(7001, '127.0.0.1');
 *
 * // Pass it to `loop`.
 * export const network = websocketNetwork({
 *   cluster: 'counter',
 *   id: 'a',
 *   peers: (peer) => addresses[peer],
 *   sockets: acceptPeers(server),
 *   commands: valueCodec<readonly number[]>(),
 *   snapshots: valueCodec<number>(),
 * });
 * ```
 */
export function websocketNetwork<C, S>(options: Options<C, S>): Network<C, S>;
export function websocketNetwork<C, S>(
  given: Options<C, S> | WithoutCodecs<Options<C, S>>,
): Network<C, S> {
  const options = withCodecs<Options<C, S>>(given);
  warnOfExtensions();
  const defaulted = settingsOf({ ...options, snapshots: snapshotStoreOf(options.snapshots) });
  return withWarnings(defaulted, silenceCauses, (reports) => networkOnSockets(defaulted, reports));
}

function networkOnSockets<C, S>(
  defaulted: Defaulted<C, S>,
  { onEvent, onUnsendable }: Reports,
): Network<C, S> {
  const { commands, maxFrameBytes } = defaulted;
  const codec = withoutClusterId(socketCodec(commands));
  // The connection and the handshake each have this limit.
  const streams = new SocketStreams(2 * defaulted.handshakeTimeoutMs);
  const network = networkOperator<C, S>({ codec, maxFrameBytes, onEvent }, (report) => {
    const end$ = new Subject<never>();
    const end = (): void => end$.error(runsTwice(defaulted.id));
    const run = defaulted.lineage ? null : { describe: startRun(defaulted.scheduler), end };
    const settings: Settings<C, S> = { ...defaulted, report, run };
    const receiver = new SnapshotReceiver(settings.snapshots, settings.maxSnapshotBytes);
    return {
      ...peerLinks(settings, streams),
      transfer: (install) => transferSnapshot(install, settings, onUnsendable),
      input$: new Observable((subscriber) => {
        const group = new Group(settings, defaulted, subscriber);
        const input$ = settings.sockets.pipe(
          mergeMap(acceptor(group, settings, receiver, streams)),
          finalize(() => void receiver.close().catch(() => undefined)),
        );
        subscriber.add(joinServer(group));
        subscriber.add(end$.subscribe({ error: (error: unknown) => subscriber.error(error) }));
        input$.subscribe(subscriber);
      }),
    };
  });
  // A single caller sends its next command in the turn in which it gets its result.
  const delayed = delayCommitUpdates<NetworkAction<C, S>>(defaulted.scheduler, 0);
  return Object.assign(pipe(delayed, network), { streams });
}

const silenceCauses =
  'Check that they run at the addresses of the option peers, with the same cluster, token and ' +
  'tls. On other machines, their acceptPeers needs isPeer';

function snapshotStoreOf<S>(given: Codec<S> | SnapshotStore<S>): SnapshotStore<S> {
  const isCodec = 'encode' in Object(given) && !('describe' in given);
  return isCodec ? encodedSnapshots(given) : (given as SnapshotStore<S>);
}

/** One connection per peer, which is replaced when its address or this node's cluster changes. */
function peerLinks<C, S>(
  settings: Settings<C, S>,
  streams: SocketStreams,
): Pick<Transport<C, S>, 'send' | 'close'> {
  const links = new Map<NodeId, PeerLink>();
  let clusterId: number | undefined;
  const closeLinks = (): void => {
    for (const link of links.values()) link.close();
    links.clear();
  };
  const linkTo = (to: NodeId): PeerLink | 'unknownPeer' | 'toSelf' => {
    if (to === settings.id) return 'toSelf';
    const address = settings.peers(to);
    const known = links.get(to);
    // Between two attempts the link keeps its delay: the next attempt uses the new address.
    if (known !== undefined && address !== undefined && [null, address].includes(known.address)) {
      return known;
    }
    known?.close();
    links.delete(to);
    if (address === undefined) return 'unknownPeer';
    const link = peerLink(to, address, settings, clusterId);
    links.set(to, link);
    return link;
  };
  const connecting = settings.connect$.subscribe((to) => {
    const link = linkTo(to);
    if (typeof link === 'object') link.connect();
  });
  const attached = streams.attach(settings, () => clusterId);
  return {
    send: (to, bytes, message) => {
      if (message.clusterId !== clusterId) closeLinks();
      ({ clusterId } = message);
      const call = message.type === 'appendEntriesCall' ? message : undefined;
      const note = call && encodeNote(call);
      for (const each of to) {
        const link = linkTo(each);
        if (typeof link === 'object') link.send(bytes, call, note);
        else settings.report({ type: 'unsent', to: each, reason: link });
      }
    },
    close: () => {
      connecting.unsubscribe();
      attached.unsubscribe();
      closeLinks();
    },
  };
}

export interface AcceptPeersOptions {
  /**
   * The largest frame in bytes. A longer one closes its connection. Default 16 MiB, like the
   * network's
   * `maxFrameBytes`. It must be the same for all `acceptPeers` on one server.
   */
  readonly maxPayload?: number;
  /**
   * Whether the sender is a node: others can't open a connection. Default: it connects over
   * loopback or a Unix socket, as a proxy on this machine also does. The first refusal of the
   * default is a warning on the console.
   */
  readonly isPeer?: (request: IncomingMessage) => boolean;
  /**
   * Without `isPeer`, admits all machines. Unless the network has `tls` or a `token`, each of them
   * can then pose as a node, and change the data. Default false.
   */
  readonly insecure?: boolean;
}

/**
 * The WebSockets that peers open on the path `/peer` of an HTTP server. Other machines need the
 * option `isPeer` or `insecure`. Requests with an `Origin` header are refused, because they come
 * from a web page. Never completes. All subscribers on one server share the connections, which
 * close when the last one unsubscribes.
 *
 * Several groups can run on one port. Give each `websocketNetwork` its own `cluster`, and either
 * the same `acceptPeers(server)` or one each. `examples/groups.mjs` routes keys to such groups.
 *
 * - Each connection goes to the group that its handshake names, so groups start and stop
 *   independently. If no running group has that name, all report `refused`.
 * - A group gets only the connections that its own `isPeer` admits.
 * - The `maxPendingHandshakes` of the groups add up.
 * - An `acceptPeers` errors with a RangeError if a running one has another `maxPayload`.
 * - A network errors with a RangeError if a running one has the same `cluster` and `id`. That
 *   happens in the next turn of the event loop, so a restart may start the new one first. Behind an
 *   operator or a Subject of your own, it happens when one connection reaches both. So a `filter`
 *   can keep two groups of one name apart.
 */
export function acceptPeers(
  server: Server,
  options: AcceptPeersOptions = {},
): Observable<PeerSocket> {
  const { maxPayload = defaultMaxFrameBytes, insecure } = options;
  const isPeer = options.isPeer ?? (insecure === true ? () => true : onlyLocalPeers());
  const socket$ = peerSockets(server, maxPayload, isPeer).pipe(share());
  serverOfSockets.set(socket$, server);
  return socket$;
}
