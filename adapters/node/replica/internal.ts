/** What the machines and the tools use of a node. */
export { type AskOptions, ClusterClient, encoded } from './cluster-client.js';
export { type CustomNodeOptions, startCustomNode } from './custom-node.js';
export { onEach } from './duties/duty.js';
export { clientExtensions } from './extensions.js';
export { Pace } from './file/pace.js';
export { FileFault, type StateFile } from './file/state-file.js';
export { isOlder, logFormats, oldestRelease, release } from './formats.js';
export { handleOf, type NodeHandle } from './handle.js';
export { largeData } from './large-data.js';
export type { CommittedLog, LogArchiver } from './log-archiver.js';
export {
  type Applied,
  type Machine,
  type MachineFormat,
  type MachineStatus,
  type Pieces,
  plainFormat,
  plainService,
  type Queries,
  type Rank,
  type Service,
  trustedReplay,
} from './machine.js';
export type { ArchiveStatus, NodeStatus, PendingWork, TriggerStatus } from './node-status.js';
export type { NodeView } from './node-view.js';
export type { NodeOptions, ReadOptions } from './options.js';
export {
  type ErrorText,
  type Figures,
  type ProcedureFigures,
  sumOfFigures,
} from './procedure-figures.js';
export { maxVoters, type NodeAnswer, nodeProtocol, type NodeRequest } from './protocol.js';
export type { CommandBatch, RecentCommands } from './recent-commands.js';
export type { ReplicaNode, StartedNode } from './replica-node.js';
export { type ChangeEncoding, type ChangeSource, streamChanges } from './requests/changes.js';
export {
  isCount,
  type LogItem,
  memberAddressOf,
  packBatch,
  randomInteger,
  type RequestId,
  unpackBatch,
  validateRequestId,
} from './requests/command-log.js';
export { holdWrites } from './requests/held-writes.js';
export type { Purpose } from './requests/purpose.js';
export type { Loader, Pause } from './state/loader.js';
export { historyNote } from './state/notes.js';
export { ReplicatedState } from './state/replicated-state.js';
export { digestOf } from './state/sessions.js';
export { headOf, initialSnapshot, packHead } from './state/snapshot-head.js';
export type { ReplicaStatus } from './status.js';
export { timingOf } from './timing.js';
