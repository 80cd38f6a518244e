/** The connections that this node opens to its peers. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Subscription } from 'rxjs';
import {
  Observable,
  Subject,
  defer,
  merge,
  of,
  raceWith,
  retry,
  switchMap,
  take,
  timer,
} from 'rxjs';
import { WebSocket } from 'ws';
import { emptyEntries } from '../../../lib/entries.js';
import type { AppendEntriesCall } from '../../../lib/message.js';
import type { NodeId } from '../../../lib/position.js';
import { messageCodec } from '../../codec/messages.js';
import { byteCodec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import type { UnsentReason } from '../network.js';
import { backoffMs, withoutClusterId } from '../network.js';
import { Backlog } from './backlog.js';
import { openSocket, pulse } from './connection.js';
import type { Use } from './handshake.js';
import {
  announcingPath,
  encodeHello,
  isOldest,
  maxControlFrameBytes,
  validateWelcome,
} from './handshake.js';
import type { LinkSettings } from './options.js';

/** The longest answer to a forwarded request: a result, with its head. */
const maxAnswerBytes = 64 << 20;

const heartbeatCodec = withoutClusterId(messageCodec(byteCodec));

export interface Dialled {
  readonly socket: WebSocket;
  readonly wire: Socket | undefined;
  /** The peer has `oldestProtocolVersion`. */
  readonly isOldest: boolean;
}

/**
 * Dials a peer. Emits the socket once, after the handshake. Errors if the connection fails, is
 * rejected, is lost or goes silent; never completes. Unsubscribing closes it.
 *
 *     hello           -h
 *     welcome         ---w
 *     dial            ---s------#
 */
export function dial(
  to: NodeId,
  address: string,
  use: Use,
  settings: LinkSettings,
  clusterId?: number,
): Observable<Dialled> {
  const { cluster, id, token, tls, voters, run, handshakeTimeoutMs, scheduler } = settings;
  const hello = { cluster, from: id, to, use, token, voters, lineage: settings.lineage?.own() };
  return new Observable<Dialled>((subscriber) => {
    const socket = openSocket(`${address}${announcingPath(settings.address)}`, [], tls?.dial(to), {
      perMessageDeflate: false,
      maxPayload: use === 'requests' ? maxAnswerBytes : maxControlFrameBytes,
    });
    let wire: Socket | undefined;
    const fail = (cause: string): void => subscriber.error(new Error(cause));
    const startLimit = (): Subscription =>
      scheduler.schedule(() => fail('no answer to the handshake in time'), handshakeTimeoutMs);
    let limit = startLimit();
    socket.on('error', (error) => fail(error.message));
    socket.on('close', (code, reason) =>
      fail(`closed with ${code} ${reason.toString()}`.trimEnd()),
    );
    socket.on('upgrade', (response: Partial<IncomingMessage>) => (wire = response.socket));
    socket.on('open', () => {
      // A distant peer has taken up to three round trips by now.
      limit.unsubscribe();
      limit = startLimit();
      socket.send(encodeHello({ ...hello, run: run?.describe(), clusterId }));
    });
    socket.once('message', (data, isBinary) => {
      limit.unsubscribe();
      const fault = validateWelcome(hello, data as Buffer, isBinary);
      if (fault === 'duplicate') run?.end();
      if (fault !== null) fail(`refused: ${fault}`);
      else subscriber.next({ socket, wire, isOldest: isOldest(data as Buffer) });
    });
    return () => {
      limit.unsubscribe();
      socket.terminate();
    };
  }).pipe(
    switchMap((dialled) =>
      merge(
        of(dialled),
        pulse(dialled.socket, dialled.wire, settings, () => settings.isPatient(to)),
      ),
    ),
  );
}

/** The connection for messages to one peer, which is opened again when needed. */
export interface PeerLink {
  /** Of the connection, or of the attempt to open it. Null between two attempts. */
  readonly address: string | null;
  /**
   * Sends a message now, or drops and reports it: Raft repeats its messages, and a newer one is
   * worth more than a late one. Only while the connection is being opened, the newest message
   * waits. A frame of a `call` has a `note`: see `writerOf`.
   */
  readonly send: (message: Uint8Array, call?: AppendEntriesCall, note?: string) => void;
  /** Skips the reconnect delay. */
  readonly connect: () => void;
  readonly close: () => void;
}

/**
 * Dials at once. After a loss, dials again after a delay, when there is a message to send, at the
 * address that the peer has by then. Host names are resolved for each attempt.
 */
export function peerLink(
  to: NodeId,
  first: string,
  settings: LinkSettings,
  clusterId?: number,
): PeerLink {
  const { peers, report, scheduler } = settings;
  let address = first;
  const wanted$ = new Subject<true>();
  const connect$ = new Subject<void>();
  let isWanted = false;
  let isDialling = false;
  let write: Writer | null = null;
  /** Null without a connection, and if the peer takes no connection for heartbeats. */
  let backlog: Backlog | null = null;
  /**
   * If two connections are lost with the same entries under way, no heartbeat passes those again.
   * Otherwise a leader whose path loses all large packets would stay, and commit nothing.
   */
  let lost = { index: -1, isRepeated: false };
  let heartbeats: HeartbeatLink | null = null;
  let waiting: Uint8Array | null = null;
  /** That of the newest call. */
  let note = '';

  const unsent = (reason: UnsentReason): void => report({ type: 'unsent', to, reason });
  const setWaiting = (message: Uint8Array | null): void => {
    if (waiting !== null) unsent('disconnected');
    waiting = message;
  };
  const dialled$ = defer(() => {
    isDialling = true;
    address = peers(to) ?? address;
    return dial(to, address, 'messages', settings, clusterId);
  });
  const onLost = (error: unknown, failures: number): Observable<unknown> => {
    isDialling = isWanted = false;
    const index = backlog?.index;
    if (index !== undefined) lost = { index, isRepeated: index === lost.index };
    heartbeats?.close();
    write = backlog = heartbeats = null;
    setWaiting(null);
    report({ type: 'disconnected', to, address, cause: errorMessage(error) });
    return timer(backoffMs(failures, settings), scheduler).pipe(
      switchMap(() => (isWanted ? of(true) : wanted$.pipe(take(1)))),
      raceWith(connect$),
    );
  };
  const onCall = (call: AppendEntriesCall): void => {
    if (backlog === null) return;
    // It opens with the first call, because a handshake beside large entries may be too late.
    heartbeats ??= heartbeatLink(to, address, settings, clusterId);
    const position = backlog.onSent(call);
    if (position === null || (lost.isRepeated && position.index === lost.index)) return;
    heartbeats.send(heartbeatCodec.encode({ ...call, entries: emptyEntries(position) }), note);
  };
  const subscription = dialled$
    .pipe(retry({ delay: onLost, resetOnSuccess: true }))
    .subscribe((dialled) => {
      isDialling = false;
      write = writerOf(dialled, settings, unsent);
      if (!dialled.isOldest) backlog = new Backlog(dialled.socket, scheduler);
      report({ type: 'connected', to, address });
      if (waiting !== null) write(waiting, note);
      waiting = null;
    });
  return {
    get address() {
      return isDialling || write !== null ? address : null;
    },
    send: (message, call, noteOfCall = note) => {
      note = noteOfCall;
      if (write !== null) {
        write(message, note);
        return call && onCall(call);
      }
      isWanted = true;
      wanted$.next(true);
      if (isDialling) setWaiting(message);
      else unsent('disconnected');
    },
    connect: () => connect$.next(),
    close: () => {
      subscription.unsubscribe();
      heartbeats?.close();
      backlog = null;
    },
  };
}

interface HeartbeatLink {
  readonly send: Writer;
  readonly close: () => void;
}

/** Reports nothing, because each heartbeat also goes on the connection for messages. */
function heartbeatLink(
  to: NodeId,
  address: string,
  settings: LinkSettings,
  clusterId?: number,
): HeartbeatLink {
  let write: Writer | undefined;
  const delay = (_: unknown, failures: number): Observable<unknown> =>
    timer(backoffMs(failures, settings), settings.scheduler);
  const subscription = dial(to, address, 'heartbeats', settings, clusterId)
    .pipe(retry({ delay, resetOnSuccess: true }))
    .subscribe((dialled) => (write = writerOf(dialled, settings)));
  return {
    send: (message, note) => write?.(message, note),
    close: () => subscription.unsubscribe(),
  };
}

type Writer = (message: Uint8Array, note: string) => void;

/** The note of `tried-note.ts` precedes a message if the connection has not had it last. */
function writerOf(
  { socket, isOldest }: Dialled,
  settings: LinkSettings,
  onUnsent?: (reason: UnsentReason) => void,
): Writer {
  let sentNote = '';
  return (message, note) => {
    const reason = validateSending(socket, message, settings);
    if (reason !== null) return onUnsent?.(reason);
    if (!isOldest && sentNote !== note) socket.send((sentNote = note));
    socket.send(message);
  };
}

function validateSending(
  socket: WebSocket,
  message: Uint8Array,
  limits: { readonly maxFrameBytes: number; readonly maxBufferedBytes: number },
): UnsentReason | null {
  if (message.length > limits.maxFrameBytes) return 'tooLarge';
  if (socket.readyState !== WebSocket.OPEN) return 'disconnected';
  const buffered = socket.bufferedAmount + message.length;
  return buffered > limits.maxBufferedBytes ? 'overloaded' : null;
}
