/** What the machines and the tools use of a node's port and folder. It needs Node. */
export { refusePage, sameSecret, validateAllowedHost, validateAllowedOrigin } from './access.js';
export { askStatus } from './ask-node.js';
export {
  BackupError,
  backupHead,
  type BackupHead,
  backupPieces,
  digestBytes,
  framed,
  lengthBytes,
  receiveBackup,
  verifyBackup,
  withBackup,
} from './backup.js';
export { clusterFile, pageFile } from './dashboard/files.js';
export {
  type ControlFrame,
  controlPath,
  type ControlRequest,
  type Cursor,
  type DataTable,
  maxAppFrameBytes,
  type ProcessState,
  type Sheet,
  type SheetRow,
} from './dashboard/protocol.js';
export type {
  AppRequest,
  BrowseRequest,
  ErrorsRequest,
  PageAnswer,
  PageRequest,
} from './dashboard/requests.js';
export type { ServerEvent } from './event-stream.js';
export { describeEvent, type HostEvent } from './events.js';
export { asUtf8, lossyTextOf, textOf, withHead } from './file-text.js';
export {
  type FolderKind,
  isOfNodeWithPort,
  isUnreadable,
  kindOfFolder,
  unprovenText,
  unreadableText,
} from './folder-kind.js';
export { HostedNode } from './host.js';
export type { Route, RouteRequest } from './http.js';
export { interruptible } from './interrupt.js';
export { ListenError, parseAddress, validateAddress, validateNodeAddress } from './listen.js';
export { lengthsOnly, streamEntries } from './log-stream.js';
export { type DiskSpace, diskSpaceOf } from './monitoring/disk-space.js';
export { limitText, unevenLimit } from './monitoring/lowest-limit.js';
export { isSameProcess } from './monitoring/safety.js';
export { Survey } from './monitoring/survey.js';
export { isUnsafe, newestOf, timeoutOption, verdictOf } from './monitoring/verdict.js';
export {
  clearInterrupted,
  keepOldFiles,
  noData,
  requireReplica,
  type StoppedNode,
  withStoppedNode,
  writeNewCluster,
} from './new-cluster.js';
export { distantConnectMs, isAccessFault, nodeDialer, nodeTimeouts } from './node-connection.js';
export type { HostOptions, RequestHandler, RouteHost } from './options.js';
export { isStandardOutput, isStream, type Write, writeOutputFile } from './output-file.js';
export { hostOptionsOf, type ProgramOptions } from './program-options.js';
export { planRecovery, removeRecoveryPlan } from './recovery.js';
export {
  errorReply,
  jsonReply,
  malformed,
  overloaded,
  type Reply,
  retrySoon,
  unknownStatus,
} from './reply.js';
export { decodePercent } from './request.js';
export type { AuditLabels } from './security/audit.js';
export { loginPath } from './security/login.js';
export { includes, parseRights } from './security/rights.js';
export { pemBlocks, readSecretText } from './security/secret-text.js';
export type { SecurityOptions } from './security/security.js';
export { maxAfterIndex, type SourcePosition } from './start-position.js';
