/**
 * Keeps the file of a machine in step with the log. The core does not know the file: this skips the
 * entries that the file has, and turns a start or a rebuild into a `restore` action.
 *
 *     action$      -R-1-2-3-4-----5-      R: restore the snapshot; 1 to 5: apply
 *     fault$       ------------x----
 *     rewritten    -------F-4---B-5-      F: restore the file, at 3; B: rebuild it, up to 4
 */
import type { MonoTypeOperatorFunction, Observable, OperatorFunction } from 'rxjs';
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
import type { StateMachineAction } from '../../../lib/action.js';
import { noCluster } from '../../../lib/cluster-config.js';
import type { LogEntries } from '../../../lib/entries.js';
import { lastPosition } from '../../../lib/entries.js';
import type { LogView } from '../../../lib/node.js';
import type { LogIndex, LogPosition } from '../../../lib/position.js';
import { origin } from '../../../lib/position.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import { NotApplied, ReducerVersionError } from '../../errors.js';
import { Interrupted } from '../../state-machine/applied-log.js';
import type { CommandPosition } from '../../state-machine/options.js';
import { onEach } from '../duties/duty.js';
import type { NodeParts } from '../node-parts.js';
import type { NodeView } from '../node-view.js';
import type { Batch } from '../operators/unloading.js';
import type { ReplicaStore } from '../options.js';
import type { LogItem } from '../requests/command-log.js';
import { initialSnapshot } from '../state/snapshot-head.js';
import type { SavedState } from '../state/snapshots.js';
import type { Checkpoint } from './checkpoint.js';
import { bytesUpTo, stepsOf } from './entry-steps.js';
import { rebuild } from './rebuild.js';
import type { StateFile } from './state-file.js';
import { damageOf, rebuildWarning } from './state-file.js';

/** The data of a `restore` action whose state comes from the file. */
export class Resumption<S> {
  constructor(
    readonly snapshot: S | null,
    /** What the log has between the snapshot and this state. */
    readonly backlog: { readonly entries: number; readonly bytes: number },
    readonly prepare: () => Promise<Checkpoint>,
  ) {}
}

type Rewritten<S> = StateMachineAction<Batch, S | Resumption<S>>;

const retryMs = 10;

export class FileKeeper<S> {
  /** A rebuild reads the entries after this index. */
  neededIndex: LogIndex = Infinity;
  /** Only a `ready` state may be committed. `lost`: a rebuild is about to begin. */
  phase: 'loading' | 'ready' | 'lost' | 'ended';
  /** Of the last entry that the state machine has got. */
  private passed: LogPosition = origin;
  private snapshot: Snapshot<S> | null;
  private skippedBytes = 0;
  private recent: Uint8Array | null = null;
  private readonly rebuild$ = new Subject<Rewritten<S>>();

  constructor(
    private readonly parts: NodeParts,
    private readonly file: StateFile,
    private readonly store: ReplicaStore<S>,
    private readonly saved: SavedState<S>,
    private checkpoint: Checkpoint | null,
  ) {
    this.snapshot = store.recovered.snapshot;
    this.phase = checkpoint === null ? 'ready' : 'loading';
    if (checkpoint !== null) saved.onLost();
  }

  readonly rewrite: OperatorFunction<StateMachineAction<Batch, S>, Rewritten<S>> = pipe(
    mergeMap((action: StateMachineAction<Batch, S>) => this.actionsFor(action)),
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
    recent.reset(at.index);
    throw new Interrupted('the node rebuilds its records, and applies the command later');
  }

  load(data: S | Resumption<S>): Promise<void> {
    const { replicated } = this.parts;
    this.phase = 'loading';
    if (!(data instanceof Resumption)) {
      // From now on a fault ends the node, so it must not come from the old file.
      return Promise.all([this.saved.load(data), this.file.abandon()]).then(() => undefined);
    }
    return this.saved.loadWith(async () => {
      const { pieces, hasData, recent } = await data.prepare();
      const replace = await replicated.restore(pieces, () => this.file.resume());
      return () => {
        replace();
        replicated.hasData = hasData;
        this.recent = recent;
      };
    });
  }

  /** The loaded state has replaced the old one. */
  onReplaced(): void {
    if (this.phase === 'loading') this.phase = 'ready';
    this.neededIndex = Infinity;
    if (this.recent !== null) this.parts.recent.restore(this.recent);
    this.recent = null;
  }

  private get snapshotIndex(): LogIndex {
    return this.snapshot?.position.index ?? 0;
  }

  private *actionsFor(action: StateMachineAction<Batch, S>): Generator<Rewritten<S>, void> {
    if (action.type !== 'apply' && action.type !== 'restore') {
      yield action;
      return;
    }
    const { checkpoint } = this;
    const skipped = checkpoint?.position.index ?? 0;
    const end = action.type === 'apply' ? lastPosition(action.entries) : action.snapshot.position;
    if (action.type === 'apply') this.skippedBytes += bytesUpTo(action.entries, skipped);
    if (end.index < skipped) return;
    this.checkpoint = null;
    this.passed = end;
    if (action.type === 'restore' && end.index > skipped) {
      yield action;
      return;
    }
    if (checkpoint !== null) {
      yield this.restoreAt(checkpoint.position, this.skippedBytes, async () => checkpoint);
    }
    if (action.type === 'restore') return;
    for (const entries of stepsOf(action.entries, skipped)) yield { type: 'apply', entries };
  }

  private beginRebuild(entries: LogEntries<Batch>): void {
    const { passed, file, saved } = this;
    const snapshot = this.snapshot === null ? initialSnapshot : saved.read(this.snapshot.data);
    const source = { snapshot, entries, reader: this.store.reader };
    const prepare = (): Promise<Checkpoint> => rebuild(this.parts.options.machine, file, source);
    this.neededIndex = this.snapshotIndex;
    this.rebuild$.next(this.restoreAt(passed, bytesUpTo(entries, passed.index), prepare));
  }

  private restoreAt(
    position: LogPosition,
    bytes: number,
    prepare: () => Promise<Checkpoint>,
  ): Rewritten<S> {
    const backlog = { entries: position.index - this.snapshotIndex, bytes };
    const data = new Resumption(this.snapshot?.data ?? null, backlog, prepare);
    return { type: 'restore', snapshot: { position, config: noCluster, data } };
  }
}
