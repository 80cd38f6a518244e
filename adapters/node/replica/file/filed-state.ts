/** What a node does differently when its machine keeps the state in a file. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import {
  combineLatest,
  defer,
  filter,
  ignoreElements,
  map,
  mergeMap,
  observeOn,
  pairwise,
  startWith,
} from 'rxjs';
import type {
  Adapters,
  LogEntries,
  LogPosition,
  LogView,
  StateMachineInput,
} from '../../../../lib/index.js';
import { isPromise } from '../../../codec/internal.js';
import type { StateMachineOptions } from '../../../state-machine/internal.js';
import type { Duty } from '../duties/duty.js';
import type { Service } from '../machine.js';
import type { NodeParts } from '../node-parts.js';
import type { NodeView } from '../node-view.js';
import type { Batch } from '../operators/unloading.js';
import { loadEntriesToApply } from '../operators/unloading.js';
import type { ReplicaStore } from '../options.js';
import type { LogItem } from '../requests/command-log.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { Resumption } from '../state/resumption.js';
import type { SavedState, Snapshots } from '../state/snapshots.js';
import { Commits } from './commits.js';
import { bytesUpTo } from './entry-steps.js';
import { FileKeeper } from './file-keeper.js';
import { withFreshSnapshots } from './fresh-snapshot.js';
import { maxLog, trailingLog } from './log-limits.js';
import type { StateFile } from './state-file.js';

type Options<S> = StateMachineOptions<
  ReplicatedState,
  LogItem,
  Uint8Array,
  Batch,
  S | Resumption<S>
>;

type Network<S> = Adapters<Batch, S>['network'];

export interface FiledState<S> {
  readonly keeper: FileKeeper<S>;
  /** They replace those of the state machine. */
  readonly options: Partial<Options<S>>;
  /** Adds the duties of the file, and lets the machine's own survive a rebuild. */
  serve(service: Service, log: () => LogView<Batch>): Service;
  /** Tells the core how much log to keep with each snapshot. */
  readonly keepLog: MonoTypeOperatorFunction<StateMachineInput<Batch, S | Resumption<S>>>;
  /** See `withFreshSnapshots`. */
  around(
    network: Network<S>,
    snapshots: Snapshots<Uint8Array, S>,
    log: () => LogView<Batch>,
  ): Network<S>;
  /** The last commit, when the node has ended. */
  finish(): Promise<void>;
}

export function filedState<S>(
  parts: NodeParts,
  file: StateFile,
  store: ReplicaStore<S>,
  saved: SavedState<S>,
  applied: () => LogPosition,
): FiledState<S> {
  const { replicated, upkeep } = parts;
  const keeper = new FileKeeper(parts, file, store, saved);
  const commits = new Commits(file, replicated, () =>
    keeper.phase === 'ready' ? applied() : null,
  );
  const admit = (entries: LogEntries<Batch>): ReturnType<Commits['admit']> =>
    commits.admit(entries);
  return {
    keeper,
    keepLog: map((input) =>
      input.type === 'snapshotTaken'
        ? { ...input, trailing: trailingLog(saved.sizeOf(input.data)) }
        : input,
    ),
    around: (network, snapshots, log) =>
      withFreshSnapshots(network, {
        tailBytes: () => {
          const [from, to] = [log().snapshotPosition.index, applied().index];
          return from < to ? bytesUpTo(log().slice(from, to), to) : 0;
        },
        sizeOf: (snapshot) => saved.sizeOf(snapshot),
        take: () => snapshots.take(),
      }),
    finish: () => {
      const flushed = commits.flushLast();
      keeper.phase = 'ended';
      return flushed;
    },
    options: {
      maxLog,
      reducer: (state, item, at) => ({ state, result: keeper.apply(item, at) }),
      loadEntries: (entries) => {
        const loaded = loadEntriesToApply(entries, store.reader);
        return isPromise(loaded) ? loaded.then(admit) : admit(loaded);
      },
      save: async () => {
        const snapshot = await saved.save();
        // A file that is older than the snapshot would have to be rebuilt.
        await commits.flush();
        return snapshot;
      },
      load: (data) => keeper.load(data).then(() => replicated),
    },
    serve: (service, log) => {
      const rank$ = service.rank$.pipe(keeper.surviving());
      // A fault can come in the middle of any work, so the core learns of it later.
      const isLoading$ = saved.isLoading$.pipe(observeOn(upkeep), startWith(false));
      const loaded$ = isLoading$.pipe(
        pairwise(),
        filter(([was, is]) => was && !is),
      );
      const surviving =
        (duty: Duty): Duty =>
        (node) =>
          defer(() => duty(node)).pipe(keeper.surviving());
      return {
        ...service,
        rank$: combineLatest([rank$, isLoading$]).pipe(
          map(([rank, isLoading]) => (isLoading ? 'last' : rank)),
        ),
        duties: [
          (node) => keeper.duty(node as NodeView<S>, log),
          () => commits.duty(saved.ready$, upkeep),
          // Until its first commit, a crash would repeat the whole load of a new file.
          () =>
            loaded$.pipe(
              mergeMap(() => commits.flush()),
              ignoreElements(),
            ),
          ...service.duties.map(surviving),
        ],
      };
    },
  };
}
