/**
 * The connections that peers open to this node: a handshake, and then their messages, a
 * snapshot or requests.
 */
import type { Subscriber } from 'rxjs';
import {
  defer,
  EMPTY,
  map,
  Observable,
  switchMap,
  takeUntil,
  takeWhile,
  timeout,
  timer,
} from 'rxjs';
import { WebSocket } from 'ws';
import type { NetworkInput } from '../../../lib/input.js';
import type { Message } from '../../../lib/message.js';
import type { NodeId } from '../../../lib/position.js';
import { messageCodec } from '../../codec/messages.js';
import { DecodeError } from '../../codec/message-pack.js';
import { errorMessage } from '../../errors.js';
import type { DropCause, HandshakeFault } from '../network.js';
import { withClusterId } from '../network.js';
import type { TriedNote } from '../tried-note.js';
import { decodeNote, withNote } from '../tried-note.js';
import type { Connection } from './arrival.js';
import { arrivalOf } from './arrival.js';
import { pulse } from './connection.js';
import type { Group } from './group.js';
import type { Hello, Use } from './handshake.js';
import {
  announcedAddress,
  encodeWelcome,
  maxControlFrameBytes,
  validateHello,
} from './handshake.js';
import type { LinkSettings, OpenedSocket, PeerSocket, Settings } from './options.js';
import { SnapshotConnection, SnapshotReceiver } from './snapshot.js';
import { socketCodec } from './socket-codec.js';
import type { SocketStreams } from './streams.js';
import type { Caller } from './twins.js';
import { isTwinOf } from './twins.js';

/** Its bytes, and whether it is binary. */
type Frame = readonly [Uint8Array, boolean];

/** The error of `ws` for a frame over `maxPayload`. It then closes the connection. */
const tooLongCode = 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH';

/**
 * Returns a function that emits what arrives on an accepted connection. A fault of the peer is
 * reported, and never errors the stream. A new connection of a peer, other than for requests,
 * closes the older one with that use, unless `twins.ts` refuses it. Unsubscribing closes the
 * connection, unless it may be for another group.
 */
export function acceptor<C, S>(
  group: Group,
  settings: Settings<C, S>,
  receiver: SnapshotReceiver<S>,
  streams: SocketStreams,
): (opened: PeerSocket) => Observable<NetworkInput<C, S>> {
  const { report, scheduler, handshakeTimeoutMs } = settings;
  const newest = new Map<string, Accepted>();
  return (opened) =>
    defer(() => {
      const connection = opened as Connection;
      const { socket, request } = connection;
      const arrival = arrivalOf(connection);
      const reject = (from: NodeId | null, reason: HandshakeFault): Observable<never> => {
        const address = reason === 'sender' && announcedAddress(request.url);
        report({ type: 'refused', from, reason, ...(address && { address }) });
        const timeout$ = timer(handshakeTimeoutMs, scheduler);
        return arrival.reject(reason).pipe(takeUntil(timeout$));
      };
      if (request.headers.origin !== undefined) return reject(null, 'origin');
      const cut = (reason: HandshakeFault): Observable<never> => {
        report({ type: 'refused', from: null, reason });
        return EMPTY;
      };
      return arrival.greetingFor(group).pipe(
        timeout({ first: handshakeTimeoutMs, scheduler, with: () => cut('late') }),
        switchMap((hello) => {
          if (hello === 'tooLong') return cut('malformed');
          if (typeof hello === 'string') return reject(null, hello);
          const { tls } = settings;
          // The certificate says for which node the connection may speak, not the peer.
          const isForeign = tls !== undefined && tls.peerOf(request) !== hello.from;
          const { lineage = { incarnation: 0, history: null } } = hello;
          const check = settings.lineage?.checkOf(hello.from, lineage) ?? (() => null);
          const fault = isForeign
            ? 'certificate'
            : (validateHello(hello, settings) ?? check() ?? streams.onHello(hello));
          if (fault !== null) return reject(hello.from, fault);
          const caller = { socket, run: hello.run, at: scheduler.now() };
          const holder = settings.run ? newest.get(keyOf('messages', hello.from)) : undefined;
          return isTwinOf(holder, caller, settings).pipe(
            switchMap((isTwin) => {
              // A node that names no run can't read the reason `duplicate`.
              if (isTwin) return reject(hello.from, hello.run ? 'duplicate' : 'sender');
              if (socket.readyState === WebSocket.CLOSED) return EMPTY;
              arrival.accept();
              if (hello.use === 'requests') return serve(connection, hello, streams, settings);
              return inputsOf(connection, hello, caller, { newest, receiver }, settings);
            }),
            // The peer learns the reason when it dials again.
            map((input) => (check() === null ? input : null)),
            takeWhile((input) => input !== null),
          );
        }),
      );
    });
}

/** Completes when the stream of requests has ended. */
function serve(
  { socket, request }: Connection,
  { from, version }: Hello,
  streams: SocketStreams,
  settings: LinkSettings,
): Observable<never> {
  return new Observable((subscriber) => {
    const complete = (): void => subscriber.complete();
    subscriber.add(() => socket.terminate());
    socket.on('close', complete).send(encodeWelcome(settings.cluster, settings.id, version));
    const pulse$ = pulse(socket, request.socket, settings, () => settings.isPatient(from));
    subscriber.add(pulse$.subscribe({ error: complete }));
    subscriber.add(streams.accept(from, socket, request.socket, complete));
  });
}

interface Accepted extends Caller {
  readonly close: () => void;
}

function keyOf(use: Use, from: NodeId): string {
  return `${use} ${from}`;
}

/** What the connections of a node have in common. */
interface Shared<S> {
  /** The newest connection of each peer for each use. */
  readonly newest: Map<string, Accepted>;
  readonly receiver: SnapshotReceiver<S>;
}

/** Everything that arrives after the handshake. */
function inputsOf<C, S>(
  { socket, request }: Connection,
  { from, use, clusterId, version }: Hello,
  caller: Caller,
  { newest, receiver }: Shared<S>,
  settings: Settings<C, S>,
): Observable<NetworkInput<C, S>> {
  const { report, cluster, id } = settings;
  return new Observable((subscriber) => {
    const key = keyOf(use, from);
    const complete = (): void => subscriber.complete();
    newest.get(key)?.close();
    newest.set(key, { ...caller, close: complete });
    const drop = (reason: DropCause, cause: string): void =>
      report({ type: 'dropped', from, reason, cause });
    const onFrame =
      use === 'snapshot'
        ? snapshotReader(from, drop, socket, new SnapshotConnection(receiver), subscriber)
        : messageReader({ from, clusterId }, drop, socket, settings, subscriber);
    subscriber.add(() => {
      if (newest.get(key)?.socket === socket) newest.delete(key);
      socket.terminate();
    });
    socket.on('close', complete);
    socket.on('error', (error) => {
      if ('code' in error && error.code === tooLongCode) drop('tooLarge', error.message);
    });
    socket.on('message', (data, isBinary) => {
      if (!subscriber.closed) onFrame([data as Buffer, isBinary]);
    });
    const pulse$ = pulse(socket, request.socket, settings, () => settings.isPatient(from));
    subscriber.add(pulse$.subscribe({ error: complete }));
    socket.send(encodeWelcome(cluster, id, version));
    if (use === 'heartbeats') return;
    report({ type: 'accepted', from, address: announcedAddress(request.url) });
  });
}

type Drop = (reason: DropCause, cause: string) => void;

/** Handles a frame. Never throws. */
type OnFrame = (frame: Frame) => void;

function messageReader<C, S>(
  { from, clusterId }: Pick<Hello, 'from' | 'clusterId'>,
  drop: Drop,
  socket: OpenedSocket,
  settings: Settings<C, S>,
  subscriber: Subscriber<NetworkInput<C, S>>,
): OnFrame {
  // A socket of another library may read the next frame into the same buffer.
  const codec = (socket instanceof WebSocket ? socketCodec : messageCodec)(settings.commands);
  let note: TriedNote | null = null;
  return ([frame, isBinary]) => {
    if (!isBinary) {
      note = frame.length > maxControlFrameBytes ? null : decodeNote(frame.toString());
      const isValid = note !== null || frame.length === 0;
      return isValid ? undefined : drop('malformed', 'a text frame instead of a message');
    }
    if (frame.length > settings.maxFrameBytes) return drop('tooLarge', `${frame.length} bytes`);
    let message: Message<C>;
    try {
      message = withNote(withClusterId(codec.decode(frame), clusterId), note);
    } catch (error) {
      return drop('malformed', errorMessage(error));
    }
    if (message.from !== from) return drop('foreignSender', `the sender is ${message.from}`);
    subscriber.next({ type: 'received', message });
  };
}

/** The most frames of a snapshot that wait for the disk. */
const maxPendingPieces = 4;

/**
 * Reads no further frame while some wait for the disk, so that memory is bounded. It still reads
 * while the last one does: syncing a large file takes longer than a ping may be unanswered.
 */
function snapshotReader<C, S>(
  from: NodeId,
  drop: Drop,
  socket: WebSocket,
  connection: SnapshotConnection<S>,
  subscriber: Subscriber<NetworkInput<C, S>>,
): OnFrame {
  let pending = 0;
  return ([frame, isBinary]) => {
    pending += 1;
    if (pending === maxPendingPieces) socket.pause();
    connection.receive(frame, isBinary).then(
      ({ answer, received }) => {
        pending -= 1;
        if (subscriber.closed) return;
        if (received !== undefined)
          subscriber.next({ type: 'snapshotReceived', from, ...received });
        if (answer !== undefined) socket.send(JSON.stringify(answer));
        if (pending < maxPendingPieces) socket.resume();
      },
      (error: unknown) => {
        if (subscriber.closed) return;
        drop(error instanceof DecodeError ? 'malformed' : 'notStored', errorMessage(error));
        subscriber.complete();
      },
    );
  };
}
