/** The face of the node, for the machines that run on it. */
export { ownProgram } from '../rpc/admission.js';
export type { Failure } from '../rpc/protocol.js';
export { onEach } from './duties/duty.js';
export type { Members } from './formats.js';
export { abilities, lacking, logFormats } from './formats.js';
export type { PendingWork, TriggerStatus } from './node-status.js';
export type { NodeHandle } from './handle.js';
export { handleOf } from './handle.js';
export type { CommittedLog, LogArchiver } from './log-archiver.js';
export type { Applied, Machine, MachineFormat, Pieces, Rank, Service } from './machine.js';
export { plainFormat, plainService, trustedReplay } from './machine.js';
export type { NodeView } from './node-view.js';
export type { ReadOptions } from './options.js';
export type { NodeAnswer } from './protocol.js';
export type { ReplicaNode, StartedNode } from './replica-node.js';
export { isCount, randomInteger, validateRequestId } from './requests/command-log.js';
export type { Budget, Limit, OtherLimit } from '../../state-machine/memory/budget.js';
export {
  budgetNotice,
  onNode,
  remedyFor,
  smallestNode,
} from '../../state-machine/memory/budget.js';
export type { Loader, Pause } from './state/loader.js';
export type { ReplicaStatus } from './status.js';
export { digestOf } from './state/sessions.js';
export type { ErrorText, Figures, ProcedureFigures } from './procedure-figures.js';
export { sumOfFigures } from './procedure-figures.js';
export { Pace } from './file/pace.js';
export type { StateFile } from './file/state-file.js';
export { FileFault } from './file/state-file.js';
export type { AtTheCall } from '../../state-machine/at-the-call.js';
export { atTheCall } from '../../state-machine/at-the-call.js';
