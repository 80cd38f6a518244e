/** What the upper wings use of the networks. What needs Node is in `websocket/internal.ts`. */
export { networkOnChannels } from './channel/assemble.js';
export { frameVersion } from './channel/frames.js';
export { type Link, linkOf } from './channel/link.js';
export {
  type Channel,
  channelSettingsOf,
  type Listener,
  type PeerChannel,
} from './channel/options.js';
export type { PeerStream, PeerStreams } from './channel/streams.js';
export { decodeText, encodeText, relaySender } from './channel/text-frames.js';
export { delayCommitUpdates, type Urgency } from './commit-updates.js';
export { FairLimit } from './fair-limit.js';
export {
  backoffMs,
  type HandshakeFault,
  initialVotersOf,
  type Lineage,
  type LineageCheck,
  maxDelayMs,
  maxNameLength,
  type Network,
  type NetworkEvent,
} from './network.js';
