/** The options of the network over channels, and their defaults. */
import type { Observable, SchedulerLike, Subscriber } from 'rxjs';
import { asyncScheduler } from 'rxjs';
import type { NetworkInput } from '../../../lib/input.js';
import type { NodeId } from '../../../lib/position.js';
import type { Codec } from '../../codec/values.js';
import type { NetworkEvent } from '../network.js';
import { checkNetworkSettings } from '../network.js';
import type { Frame } from './frames.js';
import type { ChannelSender } from './outgoing.js';

export type Listener = (event: { readonly data: unknown }) => void;

/** The used part of a BroadcastChannel, a MessagePort, a Worker, or a worker's global scope. */
export interface Channel {
  postMessage(data: unknown): void;
  addEventListener(type: string, listener: Listener): void;
  removeEventListener(type: string, listener: Listener): void;
  /** A MessagePort delivers nothing before it is started. */
  start?(): void;
}

/** A channel to one peer, or, if `peer` is null, to all nodes. */
export interface PeerChannel {
  readonly channel: Channel;
  readonly peer: NodeId | null;
  /** The channel may be slow, so long frames are sent in parts. Default false. */
  readonly isRemote?: boolean;
}

export interface ChannelNetworkOptions<C, S> {
  /** The name of the cluster, the same on all its nodes. Frames of other clusters are refused. */
  readonly cluster: string;
  readonly id: NodeId;
  /**
   * The channels to the other nodes: `webSocketChannel(url)`, `subjectChannel(subject)`,
   * `broadcastChannel(name)`, `of({ channel: port, peer: 'b' })` for a MessagePort or a Worker, or
   * several merged. A newer channel replaces an older one to the same peer. A direct channel is
   * preferred over one to all nodes. If this stream errors, the network errors.
   */
  readonly channels: Observable<PeerChannel>;
  readonly commands: Codec<C>;
  /** Encodes the data of a snapshot. Give the store the same codec. */
  readonly snapshots: Codec<S>;
  /**
   * Called for each event of channels and frames. If it throws, the network errors. Default: a
   * warning on the console for a fault that lasts, such as ten seconds without any answer.
   */
  readonly onEvent?: (event: NetworkEvent) => void;
  /** The largest message that is sent or received, in bytes. Default 16 MiB. */
  readonly maxFrameBytes?: number;
  /**
   * The limit for unacknowledged bytes per peer. Further messages are dropped. Default 32 MiB.
   */
  readonly maxBufferedBytes?: number;
  /** The same limit in frames. Default 1,024. */
  readonly maxBufferedFrames?: number;
  /** The largest snapshot that is sent or received, in bytes. Default 64 MiB. */
  readonly maxSnapshotBytes?: number;
  /**
   * How long a peer may take to answer before it gets a snapshot, in milliseconds. Default 3,000.
   */
  readonly handshakeTimeoutMs?: number;
  /** How long the transfer of a snapshot or part may take, in milliseconds. Default 30,000. */
  readonly stallTimeoutMs?: number;
  /**
   * The delay before one more message is sent to a peer that does not answer, in milliseconds. It
   * doubles each time, from `minimum` to `maximum`. Default 500 to 60,000.
   */
  readonly probeMs?: { readonly minimum: number; readonly maximum: number };
  /** Returns a number from 0 to below 1. Default `Math.random`. */
  readonly random?: () => number;
  /** For all timers. Default `asyncScheduler`. */
  readonly scheduler?: SchedulerLike;
}

/** Takes the inputs of one subscription. */
export interface Inputs<C, S> {
  next(input: NetworkInput<C, S>): void;
  /** If it returns true, it answers the frame later. */
  holdsAnswer?(channel: Channel, frame: Frame): boolean;
}

/** The options with their defaults, and the hook of `large-snapshots.ts`. */
export type ChannelSettings<C, S> = Required<Omit<ChannelNetworkOptions<C, S>, 'onEvent'>> & {
  readonly onEvent?: (event: NetworkEvent) => void;
  inputsOf?(
    subscriber: Subscriber<NetworkInput<C, S>>,
    sender: ChannelSender,
    report: (event: NetworkEvent) => void,
  ): Inputs<C, S>;
};

/** Throws a RangeError that names the option. */
export function channelSettingsOf<C, S>(
  options: ChannelNetworkOptions<C, S>,
): ChannelSettings<C, S> {
  const settings: ChannelSettings<C, S> = {
    ...options,
    maxFrameBytes: options.maxFrameBytes ?? 16 << 20,
    maxBufferedBytes: options.maxBufferedBytes ?? 32 << 20,
    maxBufferedFrames: options.maxBufferedFrames ?? 1024,
    maxSnapshotBytes: options.maxSnapshotBytes ?? 64 << 20,
    handshakeTimeoutMs: options.handshakeTimeoutMs ?? 3000,
    stallTimeoutMs: options.stallTimeoutMs ?? 30_000,
    probeMs: options.probeMs ?? { minimum: 500, maximum: 60_000 },
    random: options.random ?? Math.random,
    scheduler: options.scheduler ?? asyncScheduler,
  };
  checkNetworkSettings(settings, { probeMs: settings.probeMs });
  return settings;
}
