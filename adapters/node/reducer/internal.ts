/** What the tools use of reducers. */
export {
  type Outcome,
  type Rehearsal,
  type RehearsalOptions,
  rehearse,
} from './checks/rehearsal.js';
export type { CustomReplica } from './options.js';
export { isFirstSnapshot, piecesOfFirstSnapshot } from './state/first-snapshot.js';
