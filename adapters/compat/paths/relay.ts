/** A relay forwards frames between pages. It trusts each client that has the token. */
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { asyncScheduler, interval, Observable, type SchedulerLike, timer } from 'rxjs';
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import type { NodeId } from '../../../lib/position.js';
import { frameOf } from '../../network/channel/frames.js';
import { valueCodec } from '../../codec/values.js';
import type { HandshakeFault, NetworkEvent } from '../../network/network.js';
import { aliveWord, greetingOf, welcomeWord } from '../relay/handshake.js';
import { pulse } from '../../network/websocket/connection.js';
import {
  encodeRejection,
  isSameSecret,
  limitHandshakeBytes,
  decodeControlFrame,
} from '../../network/websocket/handshake.js';
import { reject } from '../../network/websocket/upgrade.js';

export interface RelayOptions {
  readonly cluster: string;
  /** The origins whose pages may connect. Default: none. */
  readonly origins?: readonly string[];
  /** A secret of all nodes. Default: none is required. */
  readonly token?: string;
  readonly path?: string;
  readonly onEvent?: (event: NetworkEvent) => void;
  readonly maxFrameBytes?: number;
  readonly maxBufferedBytes?: number;
  readonly maxNodes?: number;
  readonly maxStrangers?: number;
  readonly handshakeTimeoutMs?: number;
  readonly pingMs?: number;
  readonly scheduler?: SchedulerLike;
}

type Settings = Required<RelayOptions>;

const refusedCode = 4001;

const values = valueCodec<unknown>();

/** @deprecated Run nodes on servers, and `rxraft/client` in pages. Open while subscribed. */
export function relay(server: Server, options: RelayOptions): Observable<never> {
  const settings: Settings = {
    origins: [],
    token: '',
    path: '/relay',
    maxFrameBytes: 64 << 20,
    maxBufferedBytes: 64 << 20,
    maxNodes: 256,
    maxStrangers: 64,
    handshakeTimeoutMs: 3000,
    pingMs: 2000,
    scheduler: asyncScheduler,
    onEvent: () => undefined,
    ...options,
  };
  const { maxFrameBytes, maxStrangers, origins, path } = settings;
  return new Observable(() => {
    const nodes = new Map<NodeId, WebSocket>();
    const accept = { noServer: true, perMessageDeflate: false, maxPayload: maxFrameBytes };
    const sockets = new WebSocketServer(accept);
    const onUpgrade = (request: IncomingMessage, stream: Duplex, head: Buffer): void => {
      const { origin } = request.headers;
      if ((request.url ?? '').replace(/\?.*$/, '') !== path) {
        if (server.listenerCount('upgrade') === 1) reject(stream, '404 Not Found');
      } else if (origin !== undefined && !origins.includes(origin)) {
        settings.onEvent({ type: 'refused', from: null, reason: 'origin' });
        reject(stream, '403 Forbidden');
      } else if (sockets.clients.size - nodes.size >= maxStrangers) {
        settings.onEvent({ type: 'refused', from: null, reason: 'overloaded' });
        reject(stream, '503 Service Unavailable');
      } else {
        sockets.handleUpgrade(request, stream, head, (socket) =>
          greet(socket, request, nodes, settings),
        );
      }
    };
    server.on('upgrade', onUpgrade);
    return () => {
      server.off('upgrade', onUpgrade);
      for (const socket of sockets.clients) socket.terminate();
      sockets.close();
    };
  });
}

function greet(
  socket: WebSocket,
  request: IncomingMessage,
  nodes: Map<NodeId, WebSocket>,
  settings: Settings,
): void {
  const { cluster, handshakeTimeoutMs, maxNodes, onEvent, scheduler, token } = settings;
  const turnAway = (from: NodeId | null, reason: HandshakeFault): void => {
    onEvent({ type: 'refused', from, reason });
    limitHandshakeBytes(request.socket, () => socket.terminate());
    socket.send(encodeRejection(reason), () => undefined);
    socket.close(refusedCode, reason);
  };
  const late = timer(handshakeTimeoutMs, scheduler).subscribe(() => {
    onEvent({ type: 'refused', from: null, reason: 'late' });
    socket.terminate();
  });
  const hasSaid = limitHandshakeBytes(request.socket, () => {
    onEvent({ type: 'refused', from: null, reason: 'malformed' });
    socket.terminate();
  });
  socket.on('error', () => undefined);
  socket.on('close', () => late.unsubscribe());
  socket.once('message', (data, isBinary) => {
    hasSaid();
    const greeting = greetingOf(decodeControlFrame(data as Buffer, isBinary));
    if (typeof greeting === 'string') return turnAway(null, greeting);
    const { id } = greeting;
    if (greeting.cluster !== cluster) return turnAway(id, 'cluster');
    if (token !== '' && !isSameSecret(greeting.token, token)) return turnAway(id, 'token');
    if (!nodes.has(id) && nodes.size >= maxNodes) return turnAway(id, 'overloaded');
    late.unsubscribe();
    serve(socket, request, id, nodes, settings);
  });
}

function serve(
  socket: WebSocket,
  request: IncomingMessage,
  id: NodeId,
  nodes: Map<NodeId, WebSocket>,
  settings: Settings,
): void {
  const { onEvent, pingMs, scheduler } = settings;
  // A reloaded page may not have closed its old connection.
  nodes.get(id)?.terminate();
  nodes.set(id, socket);
  const life = interval(pingMs, scheduler).subscribe(() => socket.send(aliveWord));
  life.add(pulse(socket, request.socket, settings).subscribe({ error: () => socket.terminate() }));
  socket.on('close', () => {
    life.unsubscribe();
    if (nodes.get(id) === socket) nodes.delete(id);
  });
  socket.on('message', (data, isBinary) => {
    const bytes = data as Buffer;
    const receivers = isBinary ? receiversOf(bytes, id, settings) : 'malformed';
    if (typeof receivers === 'string') onEvent({ type: 'refused', from: id, reason: receivers });
    else
      handOn(bytes, receivers ?? [...nodes.keys()].filter((each) => each !== id), nodes, settings);
  });
  socket.send(welcomeWord);
  onEvent({ type: 'accepted', from: id });
}

function receiversOf(
  bytes: Uint8Array,
  id: NodeId,
  { cluster }: Settings,
): readonly NodeId[] | null | HandshakeFault {
  let frame: ReturnType<typeof frameOf>;
  try {
    frame = frameOf(values.decode(bytes));
  } catch {
    return 'malformed';
  }
  if (typeof frame === 'string') return frame;
  if (frame.cluster !== cluster) return 'cluster';
  if (frame.from !== id) return 'sender';
  return frame.type === 'hello' ? null : [...new Set(frame.to)];
}

function handOn(
  bytes: Uint8Array,
  to: readonly NodeId[],
  nodes: ReadonlyMap<NodeId, WebSocket>,
  { maxBufferedBytes, onEvent }: Settings,
): void {
  for (const each of to) {
    const socket = nodes.get(each);
    if (socket === undefined) onEvent({ type: 'unsent', to: each, reason: 'disconnected' });
    else if (socket.bufferedAmount + bytes.length <= maxBufferedBytes) socket.send(bytes);
    else onEvent({ type: 'unsent', to: each, reason: 'overloaded' });
  }
}
