/** Pings and close codes of a WebSocket connection, for peers and clients. */
import type { Socket } from 'node:net';
import type { Observable, SchedulerLike } from 'rxjs';
import { defer, ignoreElements, interval, observeOn, tap } from 'rxjs';
import type { ClientOptions } from 'ws';
import { WebSocket } from 'ws';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import { lookup } from './lookup.js';
import type { DialTls } from './options.js';

/** The path for connections between nodes. */
export const peerPath = '/peer';

/** Opens a WebSocket to a node: encrypted with `tls`, otherwise in the clear. */
export function openSocket(
  target: string,
  protocols: string[],
  tls: DialTls | undefined,
  options: ClientOptions,
): WebSocket {
  const scheme = tls === undefined ? 'ws' : 'wss';
  // Masks protect proxies from scripts in browsers. With a mask of zeros, neither side copies or
  // changes the bytes, and one buffer can be sent to all peers.
  const unmasked = { ...options, generateMask: () => undefined };
  // As an object, because the types of `ws` differ from those of `node:tls`.
  const all = { ...unmasked, lookup, ...(tls as object | undefined) };
  return new WebSocket(`${scheme}://${target}`, protocols, all);
}

/**
 * Pings the other side every `pingMs`, and errors if no byte has arrived since the ping before: a
 * half-open connection is detected within two periods. It counts bytes, because a long frame may
 * take more than a period to arrive, and frames, because Bun does not show the socket of a client.
 */
export function pulse(
  socket: WebSocket,
  wire: Socket | undefined,
  { pingMs, scheduler }: { readonly pingMs: number; readonly scheduler: SchedulerLike },
  isPatient = (): boolean => false,
): Observable<never> {
  return defer(() => {
    let frames = 0;
    const onFrame = (): void => void (frames += 1);
    socket.on('pong', onFrame).on('message', onFrame);
    let before = -1;
    return interval(pingMs, scheduler).pipe(
      // After a blocked event loop, read the answers that wait in the socket first.
      observeOn(currentScheduler()),
      tap(() => {
        const now = (wire?.bytesRead ?? 0) + frames;
        if (now === before && !isPatient()) throw new Error('silent');
        before = now;
        socket.ping();
      }),
      ignoreElements(),
    );
  });
}

/** Close codes of RFC 6455 §7.4.1. */
export const closeCode = {
  goingAway: 1001,
  unreadable: 1007,
  /** A "policy violation": the client does not read its answers. */
  tooSlow: 1008,
  tryAgainLater: 1013,
} as const;

/** The longest reason in a close frame (RFC 6455 §5.5). */
const maxReasonBytes = 123;

/** Truncates a reason to what fits into a close frame: `ws` throws for a longer one. */
export function closeReason(text: string): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(maxReasonBytes));
  return text.slice(0, read);
}
