/** The options of the network over WebSockets, and their defaults. */
import { createHash } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { PeerCertificate, SecureVersion } from 'node:tls';
import type { Observable, SchedulerLike } from 'rxjs';
import { EMPTY } from 'rxjs';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import type { NodeId } from '../../../lib/position.js';
import type { Codec } from '../../codec/values.js';
import type { SnapshotStore } from '../../codec/snapshot-store.js';
import type { LineageCheck, NetworkEvent } from '../network.js';
import { checkNetworkSettings } from '../network.js';
import type { Run } from '../runs.js';

/** The used part of a WebSocket of `ws`, so that callers do not need its types. */
export interface OpenedSocket extends Pick<EventEmitter, 'off' | 'on' | 'once'> {
  readonly readyState: number;
  send(data: Uint8Array | string, done?: (error?: Error) => void): void;
  close(code?: number, reason?: string): void;
  terminate(): void;
}

/** A WebSocket that this server accepted, and its HTTP request. */
export interface PeerSocket {
  readonly socket: OpenedSocket;
  readonly request: IncomingMessage;
}

/** The TLS options of a connection that is opened to a node. */
export interface DialTls {
  /** The trusted authorities, as PEM. */
  readonly ca: string;
  readonly cert?: string;
  readonly key?: string;
  readonly minVersion: SecureVersion;
  readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
  readonly headers?: { readonly authorization: string };
}

/** Encrypts the connections between nodes, and says which node is at the other end. */
export interface PeerTls {
  /** Called for each connection, because certificates are renewed. */
  readonly dial: (to: NodeId) => DialTls;
  /** The node that the certificate of an accepted connection names. Null: none. */
  readonly peerOf: (request: IncomingMessage) => NodeId | null;
}

export interface WebsocketNetworkOptions<C, S> {
  /** The name of the cluster, the same on all its nodes. Other clusters are rejected. */
  readonly cluster: string;
  readonly id: NodeId;
  /**
   * Returns the address of a node as `host:port`, or undefined if it is not known: then this node
   * neither sends to it nor accepts its connections. Called for each message, because an address
   * may change.
   */
  readonly peers: (id: NodeId) => string | undefined;
  /** Where others reach this node, as `host:port`. It tells its peers. Default: it does not. */
  readonly address?: string | undefined;
  readonly commands: Codec<C>;
  /** Where snapshots are read and stored. `encodedSnapshots(codec)` sends the state itself. */
  readonly snapshots: SnapshotStore<S>;
  /** The connections that peers open: see `acceptPeers`. Its error is the network's. */
  readonly sockets: Observable<PeerSocket>;
  /**
   * Peers to connect to now, without waiting for a message or for the end of `reconnectDelayMs`.
   * An election is faster over open connections. Default: none.
   */
  readonly connect$?: Observable<NodeId>;
  /**
   * Called for each event of connections and frames. If it throws, the network errors. Default: a
   * warning on the console for a fault that lasts, such as ten seconds without any answer.
   */
  readonly onEvent?: (event: NetworkEvent) => void;
  /**
   * The voters that the cluster started with, regardless of later changes. Peers with others are
   * rejected, even if the cluster has the same name. Default: not checked.
   */
  readonly initialVoters?: readonly NodeId[] | undefined;
  /** Rejects replaced nodes, and those of another history. Default: not checked. */
  readonly lineage?: LineageCheck | undefined;
  /** A secret that all nodes of the cluster share. Default: none, and none is required. */
  readonly token?: string;
  /** Peers must have a certificate with their id. Default: connections are not encrypted. */
  readonly tls?: PeerTls | undefined;
  /**
   * The largest frame, the same on all nodes. Entries that need more are sent in several frames. A
   * single entry must fit: `maxCommandBytes` of the state machine is a quarter of this by default.
   * Default
   * 16 MiB.
   */
  readonly maxFrameBytes?: number;
  /** The most bytes buffered for a slow peer. Further messages are dropped. Default 32 MiB. */
  readonly maxBufferedBytes?: number;
  /** The largest snapshot that is sent or received, in bytes. Default 64 GiB. */
  readonly maxSnapshotBytes?: number;
  /** The most bytes of a snapshot that are sent in a second, to each peer. Default 64 MiB. */
  readonly maxSnapshotBytesPerSecond?: number;
  /**
   * The most accepted connections without a completed handshake. One address can have half of them.
   * Default 64.
   */
  readonly maxPendingHandshakes?: number;
  /**
   * The interval of pings, in milliseconds. A connection on which nothing arrives for one interval
   * after a ping is closed, so a half-open one is detected within two intervals. Default 2,000.
   */
  readonly pingMs?: number;
  /** While true, the silence of this peer closes no connection. Default: always false. */
  readonly isPatient?: (peer: NodeId) => boolean;
  /** The limit for dialling, and then for the handshake, in milliseconds. Default 3,000. */
  readonly handshakeTimeoutMs?: number;
  /** How long the transfer of a snapshot may make no progress, in milliseconds. Default 30,000. */
  readonly stallTimeoutMs?: number;
  /**
   * The delay before a peer is dialled again, in milliseconds. It doubles with each failure in a
   * row, from
   * `minimum` to `maximum`, and is then reduced by a random part of up to a half. Default 50 to
   * 2,000.
   */
  readonly reconnectDelayMs?: { readonly minimum: number; readonly maximum: number };
  /** Returns a number from 0 to below 1. Default `Math.random`. */
  readonly random?: () => number;
  /** For all timers. Default: the event loop. */
  readonly scheduler?: SchedulerLike;
}

/** The options with their defaults. */
export type Defaulted<C, S> = Required<
  Omit<WebsocketNetworkOptions<C, S>, 'address' | 'onEvent' | 'initialVoters' | 'tls' | 'lineage'>
> & {
  /** Where others reach this node, or empty. */
  readonly address: string;
  readonly tls?: PeerTls | undefined;
  readonly lineage?: LineageCheck | undefined;
  /** A digest of the initial voters, or empty. */
  readonly voters: string;
  readonly onEvent?: (event: NetworkEvent) => void;
};

/** The settings of a connection. */
export type LinkSettings = Omit<Settings<unknown, unknown>, 'commands' | 'snapshots'>;

/** The settings of one subscription. */
export interface Settings<C, S> extends Defaulted<C, S> {
  /** Never throws. */
  readonly report: (event: NetworkEvent) => void;
  /** Null with a `lineage`, which has its own rules for two processes with one id. */
  readonly run: { readonly describe: () => Run; readonly end: () => void } | null;
}

export const defaultMaxFrameBytes = 16 << 20;

export const defaultWaitsMs = { ping: 2000, handshake: 3000, stall: 30_000 } as const;

/** Throws a RangeError that names the option. */
export function settingsOf<C, S>(options: WebsocketNetworkOptions<C, S>): Defaulted<C, S> {
  const settings: Defaulted<C, S> = {
    ...options,
    address: options.address ?? '',
    voters: options.initialVoters === undefined ? '' : digestOf(options.initialVoters),
    connect$: options.connect$ ?? EMPTY,
    token: options.token ?? '',
    maxFrameBytes: options.maxFrameBytes ?? defaultMaxFrameBytes,
    maxBufferedBytes: options.maxBufferedBytes ?? 32 << 20,
    maxSnapshotBytes: options.maxSnapshotBytes ?? 2 ** 36,
    maxSnapshotBytesPerSecond: options.maxSnapshotBytesPerSecond ?? 64 << 20,
    maxPendingHandshakes: options.maxPendingHandshakes ?? 64,
    pingMs: options.pingMs ?? defaultWaitsMs.ping,
    isPatient: options.isPatient ?? (() => false),
    handshakeTimeoutMs: options.handshakeTimeoutMs ?? defaultWaitsMs.handshake,
    stallTimeoutMs: options.stallTimeoutMs ?? defaultWaitsMs.stall,
    reconnectDelayMs: options.reconnectDelayMs ?? { minimum: 50, maximum: 2000 },
    random: options.random ?? Math.random,
    scheduler: options.scheduler ?? currentScheduler(),
  };
  checkNetworkSettings(settings, { reconnectDelayMs: settings.reconnectDelayMs });
  return settings;
}

function digestOf(voters: readonly NodeId[]): string {
  return createHash('sha256')
    .update(JSON.stringify([...voters].sort()))
    .digest('hex');
}
