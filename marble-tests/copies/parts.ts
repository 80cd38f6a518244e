/** What the tests pass from one copy of the package to the other. */
export { defineLogin } from '../../adapters/data/app/auth/index.js';
export { optimistic, paged } from '../../adapters/data/app/client/connect.js';
export { skip, useQuery } from '../../adapters/data/app/client/react.js';
export { defineApp, migration, Refused, table } from '../../adapters/data/app/index.js';
export { valueCodec } from '../../adapters/codec/values.js';
export { turnScheduler } from '../../adapters/clock/index.js';
export { wallClockOf } from '../../adapters/clock/turn-scheduler.js';
export { channelsWith } from '../../adapters/network/channel/link.js';
export { claimPath } from '../../adapters/network/websocket/upgrade.js';
export {
  acceptPeers,
  websocketNetwork,
} from '../../adapters/network/websocket/websocket-network.js';
export { lock, locks, rates, slice, slices } from '../../adapters/node/recipes/index.js';
export { claimUpgrade } from '../../adapters/node/recipes/removal.js';
export { wholeState } from '../../adapters/node/reducer/state/views.js';
export { withPurpose } from '../../adapters/node/replica/requests/purpose.js';
export { lockingOpenings } from '../../adapters/storage/locking.js';
