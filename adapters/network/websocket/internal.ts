/** What the upper wings use of the sockets of a node. It needs Node. */
export { closeCode, closeReason, openSocket, pulse } from './connection.js';
export {
  addressOf,
  clientOf,
  isAnonymous,
  isSpare,
  limitConnections,
  refusalDelayMs,
} from './fair-limit.js';
export { oldestProtocolVersion } from './handshake.js';
export { lookup } from './lookup.js';
export { isFromThisMachine, isLoopbackAddress } from './loopback.js';
export { defaultMaxFrameBytes, defaultWaitsMs, type DialTls, type PeerTls } from './options.js';
export { acceptSockets, claimPath, pathOf, pathsBelow, reject } from './upgrade.js';
