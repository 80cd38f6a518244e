/** The face of the port, for apps. It needs Node. */
export type { Identity } from '../rpc/identity.js';
export { StoreError } from '../../storage/store.js';
export { validateAllowedOrigin } from './access.js';
export type { ServerEvent } from './event-stream.js';
export type { Route } from './http.js';
export type { Cursor, Sheet, SheetRow } from './dashboard/protocol.js';
export { maxAppFrameBytes } from './dashboard/protocol.js';
export type {
  AppRequest,
  BrowseRequest,
  ErrorsRequest,
  PageAnswer,
  PageRequest,
} from './dashboard/requests.js';
export { ListenError } from './listen.js';
export type { HostOptions } from './options.js';
export { hostOptionsOf } from './program-options.js';
export type { Reply } from './reply.js';
export { jsonReply } from './reply.js';
export { includes as includesRole } from './security/rights.js';
