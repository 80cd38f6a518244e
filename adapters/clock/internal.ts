/** What the upper wings use of timers and schedulers, besides `index.ts`. */
export { cancellable } from './cancellable.js';
export {
  defaultElectionTimeoutMs,
  defaultHeartbeatMs,
  type ElectionTimeout,
  type ElectionTimes,
  electionTimesOf,
} from './clock.js';
export {
  extendDiagram,
  extendDiagramTo,
  inBackground,
  runningTestScheduler,
} from './diagram-end.js';
export { diagramWarnings, warnOfPromise } from './diagram-promises.js';
export { nodeClock, nodeTime, type NodeTime, upkeepOf } from './node-time.js';
export { patienceAdvice, patienceText, warnOfPatience } from './patience-warning.js';
export { stackSafe } from './stack-safe.js';
export { captureContext, withoutContext } from './start-context.js';
export { ticks } from './ticks.js';
export {
  currentScheduler,
  defaultScheduler,
  isInDiagram,
  isTurnScheduler,
  maxDelayMs,
  wallClockOf,
} from './turn-scheduler.js';
export { converting, observablePromise, promiseOf, type Receiver } from './virtual-time.js';
export { warnOfWaiting } from './waiting-warning.js';
