/**
 * The network for nodes that can't listen, such as pages: over a relay or BroadcastChannel that all
 * share, or over a MessagePort or Subject for each pair of nodes.
 *
 * On a shared channel, each participant can post with any sender. On a channel to one peer, each
 * frame must come from that peer.
 */
import { Observable, from, map } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import { warnOfExtensions } from '../../codec/extensions.js';
import { snapshotCodec } from '../../codec/state-codec.js';
import type { Codec } from '../../codec/values.js';
import { withWarnings } from '../lasting-faults.js';
import type { ChannelNetwork } from './assemble.js';
import { networkOnChannels } from './assemble.js';
import type { Channel, ChannelNetworkOptions, PeerChannel } from './options.js';
import { channelSettingsOf } from './options.js';

export type { ChannelNetwork } from './assemble.js';
export { EntryTooLarge } from '../../codec/messages.js';
export { initialVotersOf } from '../network.js';
export type { NetworkEvent, UnsentReason } from '../network.js';
export type { Channel, ChannelNetworkOptions, PeerChannel } from './options.js';
export { subjectChannel } from './subject-channel.js';
export type { SubjectChannelOptions, TextSubject } from './subject-channel.js';
export { webSocketChannel } from './websocket-channel.js';
export type { WebSocketChannelOptions } from './websocket-channel.js';

/**
 * The network adapter of one node. Faults of peers and lost messages are reported to `onEvent`, and
 * never error the stream. It errors if `channels` errors, `onEvent` throws, a command can't be
 * encoded, or an entry is larger than a frame (`EntryTooLarge`). All listeners are removed when the
 * actions complete or it is unsubscribed. Throws a RangeError for an option out of range.
 *
 *     actions          -m-----i------|      m: sendMessage, i: installSnapshot
 *     inputs           ---r-------s--|      r: received, s: snapshotSent
 *
 * @example
 * ```ts
 * import { valueCodec } from 'rxraft/codec';
 * import { channelNetwork, webSocketChannel } from 'rxraft/network/channel';
 *
 * // Pass it to `loop`. `npx rxraft relay` runs the relay at this address.
 * export const network = channelNetwork({
 *   cluster: 'counter',
 *   id: 'a',
 *   channels: webSocketChannel('ws://127.0.0.1:8081/counter'),
 *   commands: valueCodec<readonly number[]>(),
 *   snapshots: valueCodec<number>(),
 * });
 * ```
 */
export function channelNetwork<C, S>(options: ChannelNetworkOptions<C, S>): ChannelNetwork<C, S> {
  warnOfExtensions();
  const settings = channelSettingsOf({ ...options, snapshots: snapshotCodecOf(options) });
  return withWarnings(settings, silenceCauses, (reports) => networkOnChannels(settings, reports));
}

/** With the files of a `diskStore`, a cluster works until a node needs a snapshot. */
function snapshotCodecOf<C, S>({ id, snapshots }: ChannelNetworkOptions<C, S>): Codec<S> {
  if (!('describe' in Object(snapshots)) || 'encode' in Object(snapshots))
    return snapshotCodec(snapshots);
  const fault =
    "channelNetwork can't send files: pass a codec such as valueCodec(), here and to diskStore";
  console.warn(`rxraft: a node that falls far behind ${id} will stay behind, because ${fault}`);
  const refuse = (): never => {
    throw new TypeError(fault);
  };
  return { encode: refuse, decode: refuse };
}

const silenceCauses =
  'Check that they and the relay run, with the same URL and cluster. Give subjectChannel the ' +
  "socket itself: the result of a WebSocketSubject's pipe sends nothing, and a socket with a " +
  "second subscriber can't reconnect";

/**
 * A BroadcastChannel of this name, which connects all tabs and workers of the origin. Each
 * subscription opens one, and closes it when it is unsubscribed.
 */
export function broadcastChannel(name: string): Observable<PeerChannel> {
  return new Observable((subscriber) => {
    const channel = new BroadcastChannel(name);
    subscriber.next({ channel, peer: null });
    return () => channel.close();
  });
}

/**
 * A MessagePort or Worker for each peer. They stay open when the network ends, so that the node can
 * restart. Frames that arrive meanwhile are lost.
 */
export function portsTo(ports: Readonly<Record<NodeId, Channel>>): Observable<PeerChannel> {
  return from(Object.entries(ports)).pipe(map(([peer, channel]) => ({ channel, peer })));
}
