/** What the lab uses of the history of a cluster. Only `templates/` needs `lit`. */
export {
  type History,
  lastIndexOf,
  latest,
  leadersAt,
  type LogCell,
  type Mark,
  nodesAt,
  type NodeView,
  type RunEvent,
  sentBetween,
  type TimerStart,
  timeText,
  type Transmission,
} from './history.js';
export { formatShare, newestConfig } from './majorities.js';
export { kinds, type MessageSummary, type SnapshotMessage, summaryOf } from './message-kinds.js';
export { Player } from './player.js';
