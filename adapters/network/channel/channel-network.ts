/**
 * The network for nodes that can't listen, such as pages: over a relay or BroadcastChannel that all
 * share, or over a MessagePort or Subject for each pair of nodes.
 *
 * On a shared channel, each participant can post with any sender. On a channel to one peer, each
 * frame must come from that peer.
 */
import { Observable } from 'rxjs';
import { ConfigError } from '../../../lib/config.js';
import { warnOfExtensions } from '../../codec/extensions.js';
import { snapshotCodec } from '../../codec/state-codec.js';
import type { WithoutCodecs } from '../../codec/values.js';
import { withCodecs } from '../../codec/values.js';
import { withWarnings } from '../lasting-faults.js';
import type { Network } from '../network.js';
import { networkOnChannels } from './assemble.js';
import { snapshotSettingsOf, transferWith } from './large-snapshots.js';
import type { ChannelNetworkOptions, PeerChannel } from './options.js';
import { channelSettingsOf } from './options.js';

export { ConfigError } from '../../../lib/config.js';
export { EntryTooLarge } from '../../codec/messages.js';
export type { Network as ChannelNetwork, NetworkEvent, UnsentReason } from '../network.js';
export type { Channel, ChannelNetworkOptions, PeerChannel } from './options.js';
export { subjectChannel } from './subject-channel.js';
export type { SubjectChannelOptions, TextSubject } from './subject-channel.js';
export { webSocketChannel } from './websocket-channel.js';
export type { WebSocketChannelOptions } from './websocket-channel.js';

/** The network of a `customReplica`, over channels. It carries bytes, so it needs no codecs. */
export function channelNetwork(
  options: WithoutCodecs<ChannelNetworkOptions<Uint8Array, Uint8Array>>,
): Network<Uint8Array, Uint8Array>;
/**
 * The network adapter of one node. Faults of peers and lost messages are reported to `onEvent`, and
 * never error the stream. It errors if `channels` errors, `onEvent` throws, a command can't be
 * encoded, or an entry is larger than a frame (`EntryTooLarge`). All listeners are removed when the
 * actions complete or it is unsubscribed. Throws a RangeError for an option out of range, and a
 * ConfigError if `snapshots` is no codec.
 *
 * If two nodes with one id meet on a channel to all nodes, one errors with a ConfigError: the one
 * that has shown less of the log, or else the one that has started later.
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
export function channelNetwork<C, S>(options: ChannelNetworkOptions<C, S>): Network<C, S>;
export function channelNetwork<C, S>(
  given: ChannelNetworkOptions<C, S> | WithoutCodecs<ChannelNetworkOptions<C, S>>,
): Network<C, S> {
  const options = withCodecs<ChannelNetworkOptions<C, S>>(given);
  warnOfExtensions();
  if (!('encode' in Object(options.snapshots))) {
    const text = "it must be a codec such as valueCodec(), because channelNetwork can't send files";
    throw new ConfigError('snapshots', `${text}. Give the store the same codec`);
  }
  const settings = {
    ...channelSettingsOf(options),
    ...snapshotSettingsOf<C, S>(options.snapshots, snapshotCodec(options.snapshots)),
  };
  const channels = Object(options.channels) as { readonly $silenceCauses?: string };
  const causes = channels.$silenceCauses ?? silenceCauses;
  const transfer = transferWith<C, S>(options.snapshots);
  return withWarnings(settings, causes, (reports) =>
    networkOnChannels(settings, reports, transfer),
  );
}

/** For `channels` that have no `$silenceCauses` of their own. */
const silenceCauses = 'Check that they run with the same cluster, and that a channel reaches them';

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
