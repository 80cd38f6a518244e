/**
 * Raft as an RxJS operator: inputs in, actions out. Adapters are operators the other way round.
 *
 *                input$                                     action$
 *      ┌──────────────────────► raft(config) ──────────────────────────┐
 *      │   received, timedOut,   the consensus core:   sendMessage,     │
 *      │   proposed, persisted   no I/O, no clock,     persist, apply,  │
 *      │   …                     no randomness         setElection…, …  │
 *      └───────────────────────── adapters ◄───────────────────────────┘
 *                 clock · storage · network · state machine
 */

// The operator, the loop that connects it with its adapters, and selectors for its actions.
export { raft } from './raft.js';
export { loop, type Adapters } from './loop.js';
export {
  ofType,
  selectCommitIndex,
  selectCommitted,
  selectLeader,
  selectRole,
  shareNode,
} from './selectors.js';
export type { PeerStatus, RaftStatus } from './raft-status.js';
export { selectStatus } from './status.js';

// Inputs, actions and messages.
export type {
  ClockInput,
  Input,
  StateMachineInput,
  NetworkInput,
  StorageInput,
  Trial,
} from './input.js';
export type {
  Action,
  ClockAction,
  DropReason,
  HardState,
  LogReport,
  StateMachineAction,
  NetworkAction,
  Refusal,
  Report,
  Role,
  StatusReport,
  StorageAction,
  Waiting,
} from './action.js';
export type {
  AppendEntriesCall,
  AppendEntriesReply,
  ExclusionNotice,
  Message,
  PreVoteCall,
  PreVoteReply,
  RemovalNotice,
  RequestVoteCall,
  RequestVoteReply,
  TimeoutNow,
} from './message.js';

// Configuration and errors.
export {
  ConfigError,
  type Limits,
  type Unload,
  type Priority,
  type RaftConfig,
  type Recovered,
} from './config.js';
export { InvariantError } from './invariant.js';

// A node without streams.
export { Node, type CommitStatus, type LogView, type Progress } from './node.js';

// Values.
export {
  comparePositions,
  origin,
  type LogIndex,
  type LogPosition,
  type NodeGeneration,
  type NodeId,
  type Term,
} from './position.js';
export {
  clusterOf,
  isJointConsensus,
  isMember,
  isVoter,
  toDemoted,
  toFinalConfig,
  toJointConsensus,
  uniqueNodes,
  type ClusterConfig,
} from './cluster-config.js';
export {
  appendEntries,
  contains,
  containsIndex,
  emptyEntries,
  entriesOf,
  entryAt,
  lastIndex,
  lastPosition,
  positionedEntries,
  termAt,
  truncate,
  type ConfigEntry,
  type LogEntries,
  type LogEntry,
  type PositionedEntry,
  type TermRun,
} from './entries.js';
export type { Snapshot } from './snapshot.js';
