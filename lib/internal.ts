/** What the upper wings use of the core, besides `index.ts`. */
export { isInstance } from './brand.js';
export { noCluster, sameIds, validateConfig, validateNodeId } from './cluster-config.js';
export { advanceCommit } from './commitment.js';
export { defaultLimits, neverPriority, priorityOf, recoveredOf, triedAfterOf } from './config.js';
export { isLeaderAlive } from './election.js';
export { ensure } from './invariant.js';
export { checkedOperator } from './loop.js';
export { maxFactor } from './patience.js';
export { samePosition } from './position.js';
export { hasQuorum, quorumValue } from './quorum.js';
export { isReady } from './reports.js';
export { hasInputShape } from './shapes.js';
export { hasStackRoom } from './stack.js';
export { joiningVote } from './stages.js';
export { requireStatus } from './status.js';
