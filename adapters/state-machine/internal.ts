/** What the upper wings use of the state machine, besides `state-machine.ts`. */
export { AppliedCollector } from './applied-collector.js';
export { type AppliedEvent, AppliedEvents } from './applied-events.js';
export { Interrupted } from './applied-log.js';
export { stateMachineOf } from './assemble.js';
export { atTheCall, type AtTheCall } from './at-the-call.js';
export { CommandCheck } from './checks/command-check.js';
export { ReplayCheck } from './checks/replay-check.js';
export { Unrepeatable } from './checks/unrepeatable.js';
export {
  type Budget,
  budgetNotice,
  type Capacity,
  fits,
  fullError,
  type Limit,
  lowestOf,
  type MemberLimit,
  onNode,
  type OtherLimit,
  remedyFor,
  sizeText,
  smallestNode,
} from './memory/budget.js';
export {
  type Heap,
  type HeapAdmission,
  type HeapBudget,
  heapLimit,
  type HeapLimit,
  type StateMemory,
} from './memory/heap-admission.js';
export { sharedStateSize } from './memory/heap.js';
export type { Size } from './memory/state-bytes.js';
export { StateMeter, tolerance } from './memory/state-meter.js';
export type { StateSize } from './memory/state-size.js';
export { oncePerOutcome } from './once-per-outcome.js';
export {
  type ApplyCheck,
  type CommandPosition,
  commandsPerEntry,
  defaultLimits,
  type LogSize,
  type Reducer,
  requireOutcome,
  requireReducer,
  type Returning,
  type SnapshotPolicy,
  type StateMachineLimits,
  type StateMachineOptions,
  stateMachineSettings,
} from './options.js';
export { PendingRequest, type Verdict } from './pending.js';
export type { PackedCommands, Tip, Tried } from './trial.js';
