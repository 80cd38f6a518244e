/** The parts that the networks over WebSockets and over channels share. */
import type { OperatorFunction } from 'rxjs';
import { Observable, Subject, defer, endWith, filter, merge, mergeMap, takeUntil, tap } from 'rxjs';
import type { NetworkAction } from '../../lib/action.js';
import { validateNodeId } from '../../lib/cluster-config.js';
import type { RaftConfig } from '../../lib/config.js';
import type { NetworkInput } from '../../lib/input.js';
import type { Message } from '../../lib/message.js';
import type { NodeId, Term } from '../../lib/position.js';
import type { Codec } from '../codec/values.js';
import { framesOf } from '../codec/messages.js';
import type { PeerStreams } from './channel/streams.js';

/** A network adapter of rxraft. */
export interface Network<C, S> extends OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>> {
  /** A `customReplica` forwards requests on these. After a `pipe`, pass them as its `streams`. */
  readonly streams?: PeerStreams;
}

/** The connections of a node, for one subscription of its network. */
export interface Transport<C, S> {
  /** Sends a frame to each peer, or drops and reports it. */
  readonly send: (to: readonly NodeId[], bytes: Uint8Array, message: Message<C>) => void;
  /** Transfers a snapshot while it is subscribed to. */
  readonly transfer: (install: InstallSnapshot<C, S>) => Observable<never>;
  /** What arrives from peers. Its error is the network's. */
  readonly input$: Observable<NetworkInput<C, S>>;
  readonly close?: () => void;
}

/**
 * The network operator on a transport. `open` gets a function to report events. That function never
 * throws: an error of `onEvent` becomes the network's, like that of a message that can't be
 * encoded.
 */
export function networkOperator<C, S>(
  options: {
    readonly codec: Codec<Message<C>>;
    readonly maxFrameBytes: number;
    readonly onEvent: ((event: NetworkEvent) => void) | undefined;
  },
  open: (report: (event: NetworkEvent) => void) => Transport<C, S>,
): OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>> {
  const { codec, maxFrameBytes, onEvent } = options;
  return (action$) =>
    new Observable((subscriber) => {
      const fail = (error: unknown): void => subscriber.error(error);
      const transport = open((event) => {
        try {
          onEvent?.(event);
        } catch (error) {
          fail(error);
        }
      });
      subscriber.add(transport.close);
      const install$ = new Subject<InstallSnapshot<C, S>>();
      const term$ = new Subject<Term>();
      const sent$ = transfers(install$, (install) =>
        // The peer ignores a snapshot of an older term, and it would delay the next one.
        transport
          .transfer(install)
          .pipe(takeUntil(term$.pipe(filter((term) => term > install.term)))),
      );
      subscriber.add(
        merge(sent$, transport.input$).subscribe({
          next: (input) => subscriber.next(input),
          error: fail,
        }),
      );
      const route = (action: NetworkAction<C, S>): void => {
        term$.next(action.type === 'installSnapshot' ? action.term : action.message.term);
        if (action.type === 'installSnapshot') return install$.next(action);
        const to = action.type === 'sendMessage' ? [action.to] : action.to;
        // A broadcast is encoded once.
        for (const bytes of framesOf(action.message, codec, maxFrameBytes)) {
          transport.send(to, bytes, action.message);
        }
      };
      const complete = (): void => subscriber.complete();
      subscriber.add(action$.pipe(tap(route)).subscribe({ error: fail, complete }));
    });
}

/**
 * Encodes messages without their `clusterId`, which not every member can decode. The transport
 * carries the id in its handshake or envelope instead, where such a member ignores it. The
 * fields of `tried-note.ts` are left out with the id.
 */
export function withoutClusterId<C>(codec: Codec<Message<C>>): Codec<Message<C>> {
  return {
    encode: (message) => {
      if (message.clusterId === undefined) return codec.encode(message);
      return codec.encode({ ...message, clusterId: undefined } as unknown as Message<C>);
    },
    decode: (bytes) => codec.decode(bytes),
  };
}

/** Adds the id from a handshake or an envelope to a message that was just decoded. */
export function withClusterId<C>(message: Message<C>, clusterId: number | undefined): Message<C> {
  return clusterId === undefined ? message : Object.assign(message, { clusterId });
}

/** What happens to connections and frames, for logs and metrics. */
export type NetworkEvent =
  /** This node dialled a peer, and the handshake succeeded. */
  | { readonly type: 'connected'; readonly to: NodeId; readonly address: string }
  /** A connection was lost or failed. The next message to the peer dials again. */
  | {
      readonly type: 'disconnected';
      readonly to: NodeId;
      readonly address: string;
      readonly cause: string;
    }
  /** A peer dialled this node, and the handshake succeeded. It replaces an older connection. */
  | {
      readonly type: 'accepted';
      readonly from: NodeId;
      /** Where the peer says that others reach it. Not validated. */
      readonly address?: string | undefined;
    }
  /** This node rejected a connection, or a frame on a channel. `from` is null if not known. */
  | {
      readonly type: 'refused';
      readonly from: NodeId | null;
      readonly reason: HandshakeFault;
      /** Where an unknown sender says that others reach it. Not validated. */
      readonly address?: string;
    }
  /** A message was not sent. */
  | { readonly type: 'unsent'; readonly to: NodeId; readonly reason: UnsentReason }
  /** A message or snapshot of a peer was dropped. */
  | {
      readonly type: 'dropped';
      readonly from: NodeId;
      readonly reason: DropCause;
      readonly cause: string;
    }
  /** A snapshot could not be transferred. */
  | { readonly type: 'transferFailed'; readonly to: NodeId; readonly cause: string };

/** Where the log of a node comes from. */
export interface Lineage {
  /** Grows whenever the id gets another disk. */
  readonly incarnation: number;
  /** The identity of the founding, restore or recovery of its cluster. Null: not known. */
  readonly history: string | null;
}

export interface LineageCheck {
  /** What this node tells the peers that it connects to. */
  own(): Lineage;
  /** Returns the check of one connection. It runs at the handshake, and before each input. */
  checkOf(from: NodeId, lineage: Lineage): () => HandshakeFault | null;
}

/** Why a node rejects a connection. */
export type HandshakeFault =
  /** Not a valid handshake. */
  | 'malformed'
  /** Another version of the protocol. */
  | 'version'
  /** The peer is in another cluster. */
  | 'cluster'
  /** The peer's cluster started with other voters. */
  | 'initialVoters'
  /** The peer's cluster was founded, restored or recovered separately. */
  | 'history'
  /** The id of the peer has a newer incarnation. */
  | 'replaced'
  /** An older process with the id of the peer is connected. */
  | 'duplicate'
  /** The connection is for another node, whose address has changed. */
  | 'receiver'
  /** The peer has this node's id, or its address is not known here. */
  | 'sender'
  /** The shared secret is missing or wrong. */
  | 'token'
  /** The peer has no valid certificate with its id. */
  | 'certificate'
  /** The handshake took too long. */
  | 'late'
  /** A web page sent the request. */
  | 'origin'
  /** Too many connections have not completed their handshake. */
  | 'overloaded';

export type DropCause =
  | 'malformed'
  /** The message names another sender than the connection. */
  | 'foreignSender'
  | 'tooLarge'
  /** A snapshot could not be written to the disk. */
  | 'notStored';

export type UnsentReason =
  /** The receiver is this node. */
  | 'toSelf'
  /** The receiver's address is not known. */
  | 'unknownPeer'
  /** There is no connection at the moment. */
  | 'disconnected'
  /** The peer reads too slowly. */
  | 'overloaded'
  /** A committed entry is larger than a frame: the peer will get a snapshot instead. */
  | 'tooLarge';

/** A longer timer would fire at once. */
export const maxDelayMs = 2 ** 31 - 1;

/** The longest name of a cluster, and the longest token, in characters. */
export const maxNameLength = 256;

/**
 * Checks the id, the length of `cluster` and `token`, and that each number is an integer from 1,
 * which a timer supports if its name contains `Ms`. Throws a RangeError that names the option.
 */
export function checkNetworkSettings(
  settings: { readonly id: NodeId; readonly cluster: string; readonly token?: string },
  ranges: Readonly<Record<string, { readonly minimum: number; readonly maximum: number }>>,
): void {
  const fault = validateNodeId(settings.id);
  if (fault !== null) throw new RangeError(`id: ${fault}`);
  for (const name of ['cluster', 'token'] as const) {
    if ((settings[name] ?? '').length > maxNameLength)
      throw new RangeError(`${name}: at most ${maxNameLength} characters`);
  }
  checkNumbers(settings, ranges);
}

/** The part of `checkNetworkSettings` for numbers. */
export function checkNumbers(
  settings: object,
  ranges: Readonly<Record<string, { readonly minimum: number; readonly maximum: number }>>,
): void {
  const options: [string, unknown][] = Object.entries(settings);
  for (const [name, { minimum, maximum }] of Object.entries(ranges)) {
    options.push([`${name}.minimum`, minimum], [`${name}.maximum`, maximum]);
  }
  for (const [name, value] of options) {
    if (typeof value !== 'number') continue;
    const limit = name.includes('Ms') ? maxDelayMs : Number.MAX_SAFE_INTEGER;
    if (!Number.isSafeInteger(value) || value < 1 || value > limit) {
      throw new RangeError(`${name}: ${value} is not an integer from 1 to ${limit}`);
    }
  }
}

/**
 * The voters that the cluster started with, or undefined if this node does not know them. A new
 * node takes them from its configuration, and a node with a log from its first entry, because the
 * configuration may have changed with the members.
 */
export function initialVotersOf(
  config: Omit<RaftConfig, 'id' | 'limits' | 'sizeOf'>,
): readonly NodeId[] | undefined {
  const { snapshot, entries, currentTerm = 0, votedFor = null, initialVoters = [] } = config;
  if (snapshot) return undefined;
  if (entries && entries.length > 0) {
    const [first] = entries.configs;
    return first?.index === 1 ? first.config.voters : undefined;
  }
  // A node without initial voters will join an existing cluster.
  const isFirstStart = initialVoters.length > 0 && currentTerm === 0 && votedFor === null;
  return isFirstStart ? initialVoters : undefined;
}

/**
 * The delay before the next attempt to connect, in milliseconds. It doubles with each failure in a
 * row, from `minimum` to `maximum`, and is then reduced by a random part of up to a half.
 */
export function backoffMs(
  failures: number,
  settings: {
    readonly reconnectDelayMs: { readonly minimum: number; readonly maximum: number };
    /** From 0 to below 1. */
    readonly random: () => number;
  },
): number {
  const { minimum, maximum } = settings.reconnectDelayMs;
  return Math.min(maximum, minimum * 2 ** (failures - 1)) * (0.5 + settings.random() / 2);
}

type SnapshotSent = Extract<NetworkInput, { readonly type: 'snapshotSent' }>;

export type InstallSnapshot<C, S> = Extract<
  NetworkAction<C, S>,
  { readonly type: 'installSnapshot' }
>;

/**
 * Transfers snapshots (§7), one at a time to each peer: further requests for the same peer are
 * ignored meanwhile. Emits `snapshotSent` when a transfer completes.
 *
 *     install$      -a-a-b-----a---     a, b: to these peers
 *     transfers     ----A----B----A     A, B: snapshotSent to these peers
 */
export function transfers<C, S>(
  install$: Observable<InstallSnapshot<C, S>>,
  transfer: (install: InstallSnapshot<C, S>) => Observable<never>,
): Observable<SnapshotSent> {
  return defer(() => {
    const busy = new Set<NodeId>();
    return install$.pipe(
      filter(({ to }) => !busy.has(to)),
      mergeMap((install) => {
        const { to } = install;
        busy.add(to);
        return transfer(install).pipe(
          endWith({ type: 'snapshotSent' as const, to }),
          tap({ complete: () => busy.delete(to) }),
        );
      }),
    );
  });
}
