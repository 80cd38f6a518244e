/** The face of the node, for the machines that run on it. */
export { ownProgram } from '../rpc/admission.js';
export type { Failure } from '../rpc/protocol.js';
export { onEach } from './duties/duty.js';
export { logFormats } from './formats.js';
export type { NodeHandle } from './handle.js';
export { handleOf } from './handle.js';
export type { Applied, Machine, MachineFormat, Pieces, Rank, Service } from './machine.js';
export { plainFormat, plainService, trustedReplay } from './machine.js';
export type { NodeView } from './node-view.js';
export type { ReadOptions } from './options.js';
export type { NodeAnswer } from './protocol.js';
export type { ReplicaNode, StartedNode } from './replica-node.js';
export { isCount, randomInteger, validateRequestId } from './requests/command-log.js';
export { budgetNotice } from './state/budget.js';
export { digestOf } from './state/sessions.js';
export type { Figures, ProcedureFigures } from './procedure-figures.js';
export { sumOfFigures } from './procedure-figures.js';
