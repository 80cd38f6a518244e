import type { Observable } from 'rxjs';
import { from } from 'rxjs';
import type { Channel, PeerChannel } from '../../adapters/network/channel/channel-network.js';

/** The `channels` of a node that has one port for each peer. */
export function portsTo(ports: Readonly<Record<string, Channel>>): Observable<PeerChannel> {
  return from(Object.entries(ports).map(([peer, channel]) => ({ channel, peer })));
}
