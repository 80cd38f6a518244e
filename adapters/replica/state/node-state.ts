/** Connects the replicated state with an open store. */
import type { SchedulerLike } from 'rxjs';
import { identity, pipe } from 'rxjs';
import type { Adapters } from '../../../lib/loop.js';
import { stateMachineSettings } from '../../state-machine/options.js';
import type { StateMachine } from '../../state-machine/state-machine.js';
import { stateMachine } from '../../state-machine/state-machine.js';
import type { Batch } from '../operators/unloading.js';
import { loadEntriesToApply, unloadWaitingEntries } from '../operators/unloading.js';
import type { NodeOptions, ReplicaStore } from '../options.js';
import type { RecentCommands } from '../recent-commands.js';
import type { LogItem } from '../requests/command-log.js';
import { packBatch, sizeOfItem, unpackBatch } from '../requests/command-log.js';
import type { StatusTracker } from '../status.js';
import type { ReplicatedState } from './replicated-state.js';
import { SavedState, Snapshots } from './snapshots.js';

type Bytes = Uint8Array;

export interface StateParts<S> {
  readonly options: NodeOptions<S>;
  readonly scheduler: SchedulerLike;
  readonly tracker: StatusTracker;
  readonly replicated: ReplicatedState;
  readonly recent: RecentCommands;
}

export interface NodeState<S> {
  readonly machine: StateMachine<ReplicatedState, LogItem, Bytes, Batch, S>;
  readonly saved: SavedState<S>;
  readonly snapshots: Snapshots<Bytes, S>;
  readonly storage: Adapters<Batch, S>['storage'];
  readonly adapter: Adapters<Batch, S>['stateMachine'];
}

/** Throws the ConfigError that `nodeState` would throw later. */
export function validateStateOptions<S>({ limits, snapshotEvery }: NodeOptions<S>): void {
  stateMachineSettings({
    ...{ initialState: null, reducer: () => ({ state: null, result: null }) },
    ...(limits && { limits }),
    ...(snapshotEvery !== undefined && { snapshotEvery }),
  });
}

export function nodeState<S>(parts: StateParts<S>, store: ReplicaStore<S>): NodeState<S> {
  const { options, scheduler, tracker, replicated, recent } = parts;
  const { application, limits, snapshotEvery } = options;
  const saved = new SavedState(replicated, store.snapshots, (fault) => {
    if (tracker.phase === 'ended') return;
    tracker.onSnapshot(fault);
    if (fault !== null) snapshots.onFailed(fault);
  });
  const machine = stateMachine<ReplicatedState, LogItem, Bytes, Batch, S>({
    reducer: (state, item, at) => ({ state, result: state.apply(item, at) }),
    initialState: replicated,
    pack: packBatch,
    unpack: (batch) => unpackBatch(batch as Bytes),
    loadEntries: (entries) => loadEntriesToApply(entries, store.reader),
    save: () => saved.save(),
    load: (snapshot) => saved.load(snapshot).then(() => replicated),
    check: application.replay,
    sizeOf: sizeOfItem,
    sizeOfSnapshot: (snapshot) => saved.sizeOf(snapshot),
    ...(limits && { limits }),
    ...(snapshotEvery !== undefined && { snapshotEvery }),
    ...(options.scheduler !== null && { scheduler }),
  });
  // A loaded snapshot replaces the state here, so that state, index and recent commands match.
  machine.state$.subscribe(() => {
    if (saved.replace()) recent.reset(machine.appliedIndex);
  });
  const snapshots: Snapshots<Bytes, S> = new Snapshots({ stateMachine: machine, store });
  return {
    ...{ machine, saved, snapshots },
    // The cast is safe: `persist` never contains placeholders.
    storage: snapshots.storage as NodeState<S>['storage'],
    adapter: pipe(
      store.reader ? unloadWaitingEntries(() => machine.appliedIndex) : identity,
      machine.adapter,
    ),
  };
}
