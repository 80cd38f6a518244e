/** What the machines and the tools use of the protocol of clients. */
export { isLoopback } from './address.js';
export { ownProgram } from './admission.js';
export type { ClientSettings, RpcClientOptions } from './client.js';
export { type Connection, type Dialer, SocketConnection, webDialer } from './connection.js';
export { follow, type FollowOptions, Forbidden, type Reader, Unavailable } from './follow.js';
export { FollowedHistory } from './followed-history.js';
export type { Identity } from './identity.js';
export {
  decodeAnswer,
  decodeRequests,
  encodeAnswer,
  encodeRequest,
  type Failure,
  failureError,
  isFailure,
  type RefusalReason,
} from './protocol.js';
