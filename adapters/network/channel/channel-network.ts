/**
 * The network between the tabs and workers of one browser: over a BroadcastChannel that all share,
 * or over one MessagePort for each pair of nodes.
 *
 * Any script of the origin can post on a BroadcastChannel, with any sender. On a port, each frame
 * must come from the peer that the port belongs to.
 */
import type { OperatorFunction } from 'rxjs';
import { Observable, Subject, from, map } from 'rxjs';
import type { NetworkAction } from '../../../lib/action.js';
import type { NetworkInput } from '../../../lib/input.js';
import type { NodeId } from '../../../lib/position.js';
import { messageCodec } from '../../codec/messages.js';
import { networkOperator } from '../network.js';
import type { Answer } from './incoming.js';
import { listen } from './incoming.js';
import type { Channel, ChannelNetworkOptions, PeerChannel } from './options.js';
import { channelSettingsOf } from './options.js';
import { ChannelSender } from './outgoing.js';
import { transferSnapshot } from './snapshot.js';

export { EntryTooLarge } from '../../codec/messages.js';
export { initialVotersOf } from '../network.js';
export type { NetworkEvent, UnsentReason } from '../network.js';
export type { Channel, ChannelNetworkOptions, PeerChannel } from './options.js';

/**
 * The network adapter of one node. Faults of peers and lost messages are reported to `onEvent`, and
 * never error the stream. It errors if `channels` errors, `onEvent` throws, a command can't be
 * encoded, or an entry is larger than a frame (`EntryTooLarge`). All listeners are removed when the
 * actions complete or it is unsubscribed. Throws a RangeError for an option out of range.
 *
 *     actions          -m-----i------|      m: sendMessage, i: installSnapshot
 *     inputs           ---r-------s--|      r: received, s: snapshotSent
 */
export function channelNetwork<C, S>(
  options: ChannelNetworkOptions<C, S>,
): OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>> {
  const settings = channelSettingsOf(options);
  const { commands, maxFrameBytes } = settings;
  const codec = messageCodec(commands);
  return networkOperator({ codec, maxFrameBytes, onEvent: options.onEvent }, (report) => {
    const answer$ = new Subject<Answer>();
    const sender = new ChannelSender(settings, report);
    return {
      send: (to, bytes) => sender.send(to, bytes),
      transfer: (install) => transferSnapshot(install, sender, answer$, settings, report),
      input$: listen(sender, (answer) => answer$.next(answer), settings, report),
    };
  });
}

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
