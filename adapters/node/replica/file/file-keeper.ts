/**
 * Keeps the file of a machine in step with the log. The core does not know the file: this turns a
 * rebuild into a `restore` action.
 *
 *     action$      -3-4-----5-      3 to 5: apply
 *     fault$       ------x----
 *     rewritten    -3-4---B-5-      B: rebuild the file, up to 4
 */
import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import {
  filter,
  first,
  merge,
  mergeMap,
  mergeWith,
  pipe,
  retry,
  Subject,
  switchMap,
  tap,
  throwError,
  timer,
} from 'rxjs';
import type {
  LogEntries,
  LogIndex,
  LogPosition,
  LogView,
  Snapshot,
} from '../../../../lib/index.js';
import { lastPosition, origin } from '../../../../lib/index.js';
import { NotApplied, ReducerVersionError } from '../../../errors.js';
import { Interrupted } from '../../../state-machine/internal.js';
import type { CommandPosition } from '../../../state-machine/internal.js';
import { onEach } from '../duties/duty.js';
import type { NodeParts } from '../node-parts.js';
import type { NodeView } from '../node-view.js';
import type { Batch } from '../operators/unloading.js';
import type { ReplicaStore } from '../options.js';
import type { LogItem } from '../requests/command-log.js';
import type { Rewritten } from '../state/resumption.js';
import { restoreAt, Resumption } from '../state/resumption.js';
import type { SavedState } from '../state/snapshots.js';
import type { Checkpoint } from './checkpoint.js';
import { bytesUpTo, stepsOf } from './entry-steps.js';
import { rebuildSaved } from './rebuild.js';
import type { StateFile } from './state-file.js';
import { damageOf, rebuildWarning } from './state-file.js';

const retryMs = 10;

export class FileKeeper<S> {
  /** A rebuild reads the entries after this index. */
  neededIndex: LogIndex = Infinity;
  /** Only a `ready` state may be committed. `lost`: a rebuild is about to begin. */
  phase: 'loading' | 'ready' | 'lost' | 'ended';
  /** Of the last entry that the state machine has got. */
  private passed: LogPosition = origin;
  private snapshot: Snapshot<S> | null;
  private readonly rebuild$ = new Subject<Rewritten<S>>();

  constructor(
    private readonly parts: NodeParts,
    private readonly file: StateFile,
    private readonly store: ReplicaStore<S>,
    private readonly saved: SavedState<S>,
  ) {
    this.snapshot = store.recovered.snapshot;
    this.phase = saved.isLoading ? 'loading' : 'ready';
  }

  readonly rewrite: MonoTypeOperatorFunction<Rewritten<S>> = pipe(
    mergeMap((action: Rewritten<S>) => this.actionsFor(action)),
    tap({ complete: () => this.rebuild$.complete() }),
    mergeWith(this.rebuild$),
  );

  /** Rebuilds a damaged file. Errors with any other fault, and with damage to a new file. */
  duty({ id, action$, scheduler }: NodeView<S>, log: () => LogView<Batch>): Observable<never> {
    const persisted$ = onEach(action$, (action) => {
      if (action.type === 'persist') this.snapshot = action.snapshot ?? this.snapshot;
    });
    const isSnapshotKnown = (): boolean => log().snapshotPosition.index === this.snapshotIndex;
    const due$ = this.file.fault$.pipe(
      tap((error) => {
        const { phase } = this;
        this.phase = 'lost';
        if (phase === 'loading') throw error;
        this.parts.options.machine.warn(rebuildWarning(id, damageOf(error)));
        this.saved.onLost();
      }),
      switchMap(() => timer(0, retryMs, scheduler).pipe(first(isSnapshotKnown))),
      // The snapshot of a leader makes a new file, too.
      filter(() => this.phase === 'lost' && this.snapshotIndex <= this.passed.index),
    );
    const begin = (): void => this.beginRebuild(log().slice(this.snapshotIndex, this.passed.index));
    return merge(persisted$, onEach(due$, begin));
  }

  /** Subscribes again after the rebuild, if the source has failed to read the state. */
  surviving<T>(): MonoTypeOperatorFunction<T> {
    const ready$ = this.saved.ready$.pipe(switchMap(() => timer(0, this.parts.upkeep)));
    const isOfFile = (error: unknown): boolean =>
      error instanceof NotApplied && this.saved.isLoading;
    return retry({
      delay: (error: unknown) => (isOfFile(error) ? ready$ : throwError(() => error)),
    });
  }

  /** Leaves a command to the rebuild if the file has failed before it, or fails during it. */
  apply(item: LogItem, at: CommandPosition): Uint8Array {
    const { replicated, recent } = this.parts;
    try {
      if (this.phase !== 'lost' || !('command' in item)) return replicated.apply(item, at);
    } catch (error) {
      // It ends the node in the middle of an entry, so no commit may follow.
      if (error instanceof ReducerVersionError) this.phase = 'ended';
      if (this.phase !== 'lost') throw error;
    }
    recent?.reset(at.index);
    throw new Interrupted('the node rebuilds its records, and applies the command later');
  }

  async load(data: S | Resumption<S>): Promise<void> {
    this.phase = 'loading';
    // From now on a fault ends the node, so it must not come from the old file.
    await Promise.all([this.saved.load(data), data instanceof Resumption || this.file.abandon()]);
  }

  /** The loaded state has replaced the old one. */
  onReplaced(): void {
    if (this.phase === 'loading') this.phase = 'ready';
    this.neededIndex = Infinity;
  }

  private get snapshotIndex(): LogIndex {
    return this.snapshot?.position.index ?? 0;
  }

  private *actionsFor(action: Rewritten<S>): Generator<Rewritten<S>, void> {
    if (action.type === 'restore') this.passed = action.snapshot.position;
    if (action.type !== 'apply') {
      yield action;
      return;
    }
    this.passed = lastPosition(action.entries);
    for (const entries of stepsOf(action.entries, 0)) yield { type: 'apply', entries };
  }

  private beginRebuild(entries: LogEntries<Batch>): void {
    const { passed, snapshot, saved, store } = this;
    const backlog = { entries: entries.length, bytes: bytesUpTo(entries, passed.index) };
    const prepare = (): Promise<Checkpoint> => rebuildSaved(saved, snapshot, entries, store.reader);
    this.neededIndex = this.snapshotIndex;
    this.rebuild$.next(restoreAt(passed, new Resumption(snapshot?.data ?? null, backlog, prepare)));
  }
}
