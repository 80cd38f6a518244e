/**
 * Acceptance suites: the contract of each adapter as tests, to run on an adapter of your own. They
 * take the test function of your test runner, and throw plain Errors:
 *
 *     import { it } from 'vitest';
 *     import { storageAcceptance } from 'rxraft/testing';
 *
 *     storageAcceptance(it, () => ({ open: () => myStore('./here') }));
 *
 * The simulator runs a cluster with your reducer, store or core in virtual time, with
 * faults:
 *
 *     it('survives faults', () => simulate({ seed: 1, reducer, initialState, command }));
 *
 * The lab repeats one run exactly, step by step: see `lab`.
 *
 * For tests in virtual time: a `ReplicaCluster` in memory, an `alphabet` of inputs for the
 * core, and a `diagram` whose error shows what was expected and what happened.
 *
 * For any asynchronous service, with or without Raft: a `CallHistory` that checks whether it is
 * linearizable.
 */
import * as alphabet from './testing/alphabet.js';

export { alphabet };
export { diagram, record } from './testing/diagrams.js';
export { ReplicaCluster, type ReplicaClusterOptions } from './testing/replica-cluster.js';
export { AppCluster, type AppClusterOptions } from './testing/app-cluster.js';
export { KeyValueCluster, type KeyValueClusterOptions } from './testing/key-value-cluster.js';
export type { Member as ClusterMember } from './testing/memory-cluster.js';
export type { AppClient, LocalApp } from '../data/app/internal.js';
export type { KeyValueNode } from '../data/key-value/internal.js';
export type { CustomReplica } from '../node/reducer/internal.js';
export type { AppliedEvent } from '../state-machine/internal.js';
export { CallHistory, NotDone, type Call } from './testing/linearizability/call-history.js';
export type { Operation as RecordedCall } from './testing/linearizability/history.js';
export { clockAcceptance, type ClockUnderTest } from './testing/clock-acceptance.js';
export {
  stateMachineAcceptance,
  type StateMachineUnderTest,
} from './testing/state-machine-acceptance.js';
export { networkAcceptance, type NetworkUnderTest } from './testing/network-acceptance.js';
export { storageAcceptance } from './testing/storage-acceptance.js';
export type { StorageUnderTest } from './testing/storage-run.js';

export {
  simulate,
  type SimulationOptions,
  type SimulationReport,
} from './testing/simulation/simulate.js';
export {
  simulateApp,
  type AppSimulationOptions,
  type AppSimulationReport,
} from './testing/simulation/simulate-app.js';
export {
  Violation,
  type Reproduction,
  type DiagramOptions,
} from './testing/simulation/violation.js';
export { type FaultCounts, type FaultKind, Random } from './testing/simulation/faults.js';
export type { Application, Put, Registers } from './testing/simulation/application.js';
export type { HistoryLine } from './testing/simulation/history.js';
export type { SimulatedDiskOptions } from './testing/simulation/disk.js';
export type { Core } from './testing/simulation/node.js';
export type { SimulatedAction, SimulatedInput } from './testing/invariants/checker.js';

export {
  add,
  cut,
  heal,
  kill,
  lab,
  pause,
  read,
  remove,
  resume,
  slowDisk,
  snapshot,
  start,
  timeOut,
  transfer,
  write,
  type LabOptions,
  type LabReducer,
  type LabSteps,
} from './lab/lab.js';
export { rerun } from './lab/incident.js';
export { labMatchers, type LabMatchers } from './lab/matchers.js';
export type { Run } from './lab/run/history.js';
export type { Operation, Rule } from './lab/run/plan.js';
