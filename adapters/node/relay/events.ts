/** The events of a relay, and the words of its refusals. No event has the query of a URL. */
import { toJson } from '../../codec/internal.js';
import type { RelayLimits } from './options.js';

/** Why the relay has refused or closed a connection: a limit by its name, or another cause. */
export type RelayRefusalReason =
  | Exclude<keyof RelayLimits, 'roomBytesPerSecond'>
  /** The origin of the page is not allowed. */
  | 'origin'
  /** `admit` has refused it. */
  | 'admit'
  /** `admit` has thrown or rejected. */
  | 'admitFailed'
  /** The handshake or a frame breaks the rules of WebSockets. */
  | 'protocol';

export interface RelayClient {
  /** Its IP address, or that of its proxy. */
  readonly address: string;
  /** Before `admit` has named a room, this is the URL path. */
  readonly room: string;
}

export type RelayEvent =
  | { readonly type: 'listening'; readonly url: string }
  | (RelayClient & { readonly type: 'connected' })
  | (RelayClient & {
      /** If the client was connected, `closed` follows. */
      readonly type: 'refused';
      readonly reason: RelayRefusalReason;
      /** One line that says why and what to do. It is safe to print. */
      readonly text: string;
      /** What `admit` has thrown. */
      readonly error?: unknown;
    })
  | (RelayClient & {
      /** The client has to wait for the pace of its room. It is reported once per connection. */
      readonly type: 'paused';
      readonly text: string;
    })
  | (RelayClient & { readonly type: 'closed'; readonly code: number });

/** What the client is told. */
export function causeOf(reason: RelayRefusalReason, limits: RelayLimits): string {
  const { connectionsPerAddress, bufferedBytes } = limits;
  const causes: Record<RelayRefusalReason, string> = {
    origin: 'pages of this origin are not allowed',
    admit: 'the client is not admitted',
    admitFailed: 'the relay failed to check the admission',
    admitMs: `the check of the admission took more than ${limits.admitMs} ms`,
    protocol: 'the client breaks the WebSocket protocol',
    connections: `the relay has its limit of ${limits.connections} connections`,
    connectionsPerAddress: `the address has its limit of ${connectionsPerAddress} connections`,
    connectionsPerRoom: `the room has its limit of ${limits.connectionsPerRoom} connections`,
    rooms: `the relay has its limit of ${limits.rooms} rooms`,
    frameBytes: `a frame is longer than ${limits.frameBytes} bytes`,
    bufferedBytes: `the client reads too slowly: more than ${bufferedBytes} bytes wait for it`,
    totalBufferedBytes: 'the client reads too slowly, and the buffers of the relay are full',
    pingMs: `the client has not answered a ping within ${limits.pingMs} ms`,
  };
  return causes[reason];
}

export function refusedEvent(
  { address, room }: RelayClient,
  reason: RelayRefusalReason,
  cause: string,
): Extract<RelayEvent, { readonly type: 'refused' }> {
  const text = `refused ${address} in ${quoted(room)}: ${cause}`;
  return { type: 'refused', address, room, reason, text };
}

/** The cause, and the limit that changes it. */
export function adviceOf(reason: RelayRefusalReason, limits: RelayLimits): string {
  return causeOf(reason, limits) + (reason in limits ? limitHint(reason) : '');
}

export function pausedEvent({ address, room }: RelayClient, limits: RelayLimits): RelayEvent {
  const cause = `the room exceeds ${limits.roomBytesPerSecond} bytes a second`;
  const text = `paused ${address} in ${quoted(room)}: ${cause}${limitHint('roomBytesPerSecond')}`;
  return { type: 'paused', address, room, text };
}

function limitHint(name: string): string {
  return `. To allow more, raise ${name} with --limit or the option limits`;
}

/** A client's text, short and without control characters. */
export function quoted(text: string): string {
  return toJson(text.length > 100 ? `${text.slice(0, 100)}…` : text);
}
