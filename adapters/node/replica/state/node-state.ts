/** Connects the replicated state with an open store. */
import type { Observable } from 'rxjs';
import { firstValueFrom, identity, pipe, timer } from 'rxjs';
import type { Adapters, LogIndex, LogPosition } from '../../../../lib/index.js';
import { NotApplied } from '../../../errors.js';
import { stateMachineOf, stateMachineSettings } from '../../../state-machine/internal.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import { onEach } from '../duties/duty.js';
import type { Checkpoint } from '../file/checkpoint.js';
import type { FiledState } from '../file/filed-state.js';
import type { LargeData } from '../large-data.js';
import { maxTrailerBytes } from '../machine.js';
import type { NodeParts } from '../node-parts.js';
import type { Batch, unloader as Unloader } from '../operators/unloading.js';
import type { NodeOptions, ReplicaStore } from '../options.js';
import type { LogItem } from '../requests/command-log.js';
import { packBatch, sizeOfItem, unpackBatch } from '../requests/command-log.js';
import { historyNote } from './notes.js';
import type { ReplicatedState } from './replicated-state.js';
import { Resumption } from './resumption.js';
import { SavedState, Snapshots } from './snapshots.js';
import { ReplicaTip } from './trial.js';

type Bytes = Uint8Array;

export interface NodeState<S> {
  readonly log: Omit<
    StateMachine<ReplicatedState, LogItem, Bytes, Batch, S | Resumption<S>>,
    'applied$' | 'dispatch$' | 'read$'
  >;
  /** Undefined: the state is in memory. */
  readonly filed: FiledState<S> | undefined;
  readonly saved: SavedState<S>;
  readonly snapshots: Snapshots<Bytes, S>;
  readonly storage: Adapters<Batch, S>['storage'];
  readonly adapter: Adapters<Batch, S>['stateMachine'];
  /** While it is subscribed, the store, the status and the watchers learn what is applied. */
  readonly progress$: Observable<never>;
}

/** Throws the ConfigError that `nodeState` would throw later. */
export function validateStateOptions({ limits, snapshotEvery }: NodeOptions): void {
  stateMachineSettings({
    initialState: null,
    reducer: () => ({ state: null, result: null }),
    ...(limits && { limits }),
    ...(snapshotEvery !== undefined && { snapshotEvery }),
  });
}

export function nodeState<S>(
  parts: NodeParts,
  { largeData, unloader }: { readonly largeData?: LargeData; readonly unloader?: typeof Unloader },
  store: ReplicaStore<S>,
  checkpoint: Checkpoint | null,
): NodeState<S> {
  const { options, scheduler, tracker, replicated, recent } = parts;
  const { machine, limits, snapshotEvery } = options;
  const onSaved = (fault: string | null, isPassing?: boolean): void => {
    if (tracker.phase === 'ended') return;
    if (isPassing !== true) tracker.onSnapshot(fault);
    if (fault !== null) snapshots.onFailed(fault);
  };
  const pause = async (): Promise<void> => {
    await firstValueFrom(timer(0, scheduler));
    if (tracker.phase === 'ended') throw new NotApplied('the node has stopped');
  };
  const saved = new SavedState(replicated, store.snapshots, onSaved, options.archiver, pause);
  const fromStoredState = largeData?.loadStoredState(machine, store, saved, checkpoint);
  const { file } = machine;
  const applied = (): LogPosition => log.appliedPosition;
  const filed = file && largeData?.filedState(parts, file, store, saved, applied);
  const settings = stateMachineSettings<ReplicatedState, LogItem, Bytes, Batch, S | Resumption<S>>({
    reducer: (state, item, at, kept?: unknown) => ({ state, result: state.apply(item, at, kept) }),
    initialState: replicated,
    copyCommands: false,
    pack: (items) => {
      const command = machine.trailer?.(items);
      return packBatch(command ? [...items, { requestId: null, command }] : items);
    },
    // The mark of a trial needs a place in the entry, too.
    trailerBytes: machine.trailer || machine.fork ? maxTrailerBytes : 0,
    unpack: (batch) => unpackBatch(batch as Bytes),
    loadEntries: (entries) => unloader?.loadEntriesToApply(entries, store.reader) ?? entries,
    save: () => saved.save(),
    load: (snapshot) => saved.load(snapshot).then(() => replicated),
    sizeOf: sizeOfItem,
    sizeOfSnapshot: (snapshot) => saved.sizeOf(snapshot),
    backlogOf: (data) => (data instanceof Resumption ? data.backlog : { entries: 0, bytes: 0 }),
    ...filed?.options,
    ...(limits && { limits }),
    ...(snapshotEvery !== undefined && { snapshotEvery }),
    ...(options.scheduler !== null && { scheduler }),
  });
  const fork = machine.fork?.bind(machine);
  const log = stateMachineOf({
    ...settings,
    check: machine.replay,
    ...(fork && { beginTrial: () => new ReplicaTip<Batch>(replicated, fork()) }),
  });
  // A loaded snapshot replaces the state here, so that state, index and recent commands match.
  log.state$.subscribe(() => {
    if (saved.replace(log.appliedIndex)) filed?.keeper.onReplaced();
  });
  const snapshots: Snapshots<Bytes, S> = new Snapshots({ stateMachine: log, store });
  const onApplied = (index: LogIndex): void => {
    const history = tracker.history$.value === null ? replicated.notes.get(historyNote) : undefined;
    if (history !== undefined) tracker.history$.next(history);
    store.noteCommitted?.(index);
    tracker.onApplied(index, machine.format.version());
    recent?.notify();
  };
  return {
    log,
    filed,
    saved,
    snapshots,
    progress$: onEach(log.appliedIndex$, onApplied),
    // The cast is safe: `persist` never contains placeholders.
    storage: snapshots.storage as NodeState<S>['storage'],
    adapter: pipe(
      store.reader && largeData ? largeData.unloadWaitingEntries(() => log.appliedIndex) : identity,
      fromStoredState ?? identity,
      filed?.keeper.rewrite ?? identity,
      // The cast is safe: `save` never returns a Resumption.
      log.adapter,
      filed?.keepLog ?? identity,
    ) as NodeState<S>['adapter'],
  };
}
