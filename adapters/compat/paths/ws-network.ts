/** `rxraft/adapters/ws-network` of the first release. */
import * as current from '../../network/websocket/websocket-network.js';
import type { Adapters } from '../../../lib/loop.js';
import { encodedSnapshots } from '../../codec/snapshot-store.js';
import type { Codec } from '../../codec/values.js';
import { type Reconnecting, renamed, withOldNames } from '../options.js';

export * from '../../network/websocket/websocket-network.js';

export interface WsNetworkOptions<C, S>
  extends Omit<current.WebsocketNetworkOptions<C, S>, 'snapshots'>, Reconnecting {
  readonly snapshots: Codec<S>;
  readonly maxStrangers?: number;
}

const names = { reconnectMs: 'reconnectDelayMs', maxStrangers: 'maxPendingHandshakes' } as const;

/** @deprecated Use `websocketNetwork` of `rxraft/network/websocket`. */
export function wsNetwork<C, S>(options: WsNetworkOptions<C, S>): Adapters<C, S>['network'] {
  const snapshots = encodedSnapshots(options.snapshots);
  return withOldNames(names, () =>
    current.websocketNetwork({ ...renamed(options, names), snapshots }),
  );
}
