/** Snapshots of the replicated state: saved and loaded piece by piece, and taken on request. */
import type { Observable } from 'rxjs';
import { BehaviorSubject, first, firstValueFrom, map, pipe, race, skip, Subject, tap } from 'rxjs';
import type { LogIndex, StorageInput } from '../../../../lib/index.js';
import type { SnapshotStore } from '../../../codec/internal.js';
import { isRefusal, writeSnapshot } from '../../../codec/internal.js';
import { errorMessage, NotApplied, OutcomeUnknown } from '../../../errors.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import type { Store } from '../../../storage/index.js';
import type { Checkpoint } from '../file/checkpoint.js';
import { FileFault } from '../file/state-file.js';
import type { LogArchiver } from '../log-archiver.js';
import type { ReplicaStore } from '../options.js';
import type { Loader, Pause } from './loader.js';
import type { ReplicatedState } from './replicated-state.js';
import { Resumption } from './resumption.js';
import { headOf } from './snapshot-head.js';

type Head = Pick<ReturnType<typeof headOf>, 'addresses' | 'notes'>;

/** Saves the replicated state, and loads it. */
export class SavedState<S> {
  private readonly loaded$ = new BehaviorSubject<number | null>(null);
  /** Emits once, when no snapshot is being loaded. */
  readonly ready$ = this.loaded$.pipe(first((loaded) => loaded === null));
  readonly isLoading$ = this.loaded$.pipe(map((loaded) => loaded !== null));
  private replaceState: ((index: LogIndex) => void) | null = null;
  /** Of an unsavable state, since the last snapshot. */
  private hasWarned = false;

  constructor(
    readonly state: ReplicatedState,
    private readonly store: SnapshotStore<S>,
    /** Called after each attempt to save, with the reason if it failed, or else null. */
    private readonly onSaved: (fault: string | null, isPassing?: boolean) => void,
    private readonly archiver?: LogArchiver,
    readonly pause: Pause = () => Promise.resolve(),
  ) {}

  get isLoading(): boolean {
    return this.loaded !== null;
  }

  /** The loaded part of a snapshot, from 0 to 1. Null if none is being loaded. */
  get loaded(): number | null {
    return this.loaded$.value;
  }

  /** Resolves with undefined if the snapshot failed or was skipped. Then the node keeps its log. */
  async save(): Promise<S | undefined> {
    // A rebuild brings no snapshot that could answer a request for one.
    if (this.isLoading && this.state.machine.file) this.onSaved(new FileFault().message, true);
    // Skip the save: a newer snapshot is replacing the state.
    if (this.loaded !== null) return undefined;
    // Captures the current state: commands are applied while the pieces are written.
    const pieces = this.state.snapshot(true);
    try {
      const snapshot = await writeSnapshot(pieces, this.store);
      if (this.archiver) await this.archiver.catchUp();
      this.hasWarned = false;
      this.onSaved(null);
      return snapshot;
    } catch (error) {
      if (isRefusal(error)) this.warnOnce(errorMessage(error));
      this.onSaved(errorMessage(error), error instanceof FileFault);
      return undefined;
    }
  }

  private warnOnce(fault: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.state.machine.warn(
      `the state can't be saved in a snapshot (${fault}). The node goes on, but its log grows. ` +
        'Keep only plain data, Maps and Sets in the state',
    );
  }

  /** Call `replace` next. */
  async load(data: S | Resumption<S>): Promise<void> {
    this.onLost();
    if (data instanceof Resumption) this.replaceState = await this.resume(await data.prepare());
    else {
      const restore = (): Promise<() => void> => this.state.restore(this.read(data));
      const replace = await (this.loader?.load(restore, this.pause) ?? restore());
      this.replaceState = (index) => {
        replace();
        this.state.recent?.reset(index);
      };
    }
  }

  /** The state counts as loading until the next `replace`. */
  onLost(): void {
    this.loaded$.next(0);
  }

  /** Replaces the state with the loaded snapshot. Returns false if there is none. */
  replace(index: LogIndex): boolean {
    const { replaceState } = this;
    if (replaceState !== null) this.loaded$.next(null);
    this.replaceState = null;
    replaceState?.(index);
    return replaceState !== null;
  }

  sizeOf(data: S | Resumption<S>): number {
    const snapshot = data instanceof Resumption ? data.snapshot : data;
    return snapshot === null ? 0 : this.store.describe(snapshot).bytes;
  }

  async *read(snapshot: S): AsyncGenerator<Uint8Array, void> {
    const bytes = this.sizeOf(snapshot);
    let read = 0;
    for await (const piece of this.store.read(snapshot)) {
      yield piece;
      read += piece.length;
      this.loaded$.next(read / bytes);
    }
  }

  get loader(): Loader | undefined {
    return this.state.machine.file ?? this.state.machine.loader;
  }

  private async resume(checkpoint: Checkpoint): Promise<(index: LogIndex) => void> {
    const { state } = this;
    const replace = await state.restore(checkpoint.pieces, () => this.loader?.resume());
    return (index) => {
      replace();
      state.hasData = checkpoint.hasData;
      state.recent?.reset(index);
      state.recent?.restore(checkpoint.recent);
    };
  }
}

/**
 * A store that rejects a snapshot if this program can't read its first piece. Otherwise a node
 * could store the snapshot of a newer version, and then fail at every start.
 */
export function checkedSnapshots<S>(
  store: SnapshotStore<S>,
  onHead: (head: Head) => void = () => undefined,
): SnapshotStore<S> {
  return {
    create: () => {
      const writer = store.create();
      let isFirst = true;
      return {
        write: async (piece) => {
          if (isFirst) onHead(headOf(piece));
          isFirst = false;
          await writer.write(piece);
        },
        finish: () => writer.finish(),
        abort: () => writer.abort(),
      };
    },
    read: (snapshot, from) => store.read(snapshot, from),
    describe: (snapshot) => store.describe(snapshot),
  };
}

/** Reads the addresses and the notes from the snapshot of a store, without loading the state. */
export async function savedHead<S>(store: ReplicaStore<S>): Promise<Head> {
  const { snapshot } = store.recovered;
  try {
    const pieces = snapshot === null ? [] : store.snapshots.read(snapshot.data);
    for await (const piece of pieces) return headOf(piece);
  } catch {
    // The node ends with this error when it loads the snapshot.
  }
  return { addresses: new Map(), notes: new Map() };
}

export interface SnapshotsOptions<C, S> {
  readonly stateMachine: Pick<
    StateMachine<unknown, never, unknown>,
    'takeSnapshot' | 'appliedIndex'
  >;
  readonly store: Pick<Store<C, S>, 'storage'> & Pick<Store<unknown, S>, 'recovered'>;
}

/** Snapshots on request: each is done when the disk has it. */
export class Snapshots<C, S> {
  /** The store's storage; the node must run with this one, because it reports finished writes. */
  readonly storage: Store<C, S>['storage'];
  /** The index of the snapshot on disk, or 0. Completes with the storage. */
  private readonly index$: BehaviorSubject<LogIndex>;
  /** Snapshots whose writes have not finished. */
  private readonly written: { readonly sequence: number; readonly index: LogIndex }[] = [];
  private readonly fault$ = new Subject<string>();
  private readonly failed$ = this.fault$.pipe(
    map((fault): never => {
      throw new NotApplied(`the snapshot can't be written: ${fault}`);
    }),
  );
  private last: Promise<unknown> = Promise.resolve();
  private readonly openRequests$ = new BehaviorSubject(0);
  /** Whether a call of `take` is under way. Emits the current value first. */
  readonly isAwaited$: Observable<boolean> = this.openRequests$.pipe(map((count) => count > 0));

  constructor(private readonly options: SnapshotsOptions<C, S>) {
    const { recovered, storage } = options.store;
    this.index$ = new BehaviorSubject(recovered.snapshot?.position.index ?? 0);
    this.storage = pipe(
      tap(({ sequence, snapshot }) => {
        if (snapshot !== null) this.written.push({ sequence, index: snapshot.position.index });
      }),
      storage,
      tap({
        next: (persisted) => this.onPersisted(persisted),
        finalize: () => this.index$.complete(),
      }),
    );
  }

  /** Whether the snapshot on disk has all that is applied. */
  get isCurrent(): boolean {
    return this.index$.value >= this.options.stateMachine.appliedIndex;
  }

  /**
   * Resolves when the disk has a snapshot with all that is applied now, with its index. Rejects
   * with a NotApplied when it can't be written, and with an OutcomeUnknown when the node ends.
   */
  take(): Promise<LogIndex> {
    const wanted = this.options.stateMachine.appliedIndex;
    // One after the other: a snapshot that one request brought to the disk also serves the next.
    const taken = this.last.then(() => this.reach(wanted));
    const { openRequests$ } = this;
    const onSettled = (): void => openRequests$.next(openRequests$.value - 1);
    openRequests$.next(openRequests$.value + 1);
    this.last = taken.then(onSettled, onSettled);
    return taken;
  }

  private async reach(wanted: LogIndex): Promise<LogIndex> {
    while (this.index$.value < wanted) {
      const next = firstValueFrom(race(this.index$.pipe(skip(1)), this.failed$), {
        defaultValue: null,
      });
      // The core drops a snapshot while another one is being written: then this loop takes another.
      this.options.stateMachine.takeSnapshot();
      if ((await next) === null)
        throw new OutcomeUnknown('the node stopped before the snapshot was on disk');
    }
    return this.index$.value;
  }

  /** The snapshot that was being taken can't be written. */
  onFailed(fault: string): void {
    this.fault$.next(fault);
  }

  private onPersisted({ sequence, skippedSnapshot }: StorageInput): void {
    while (this.written[0] !== undefined && this.written[0].sequence <= sequence) {
      const index = this.written.shift()?.index ?? 0;
      if (index === skippedSnapshot) this.onFailed("the store's codec can't encode it");
      else this.index$.next(index);
    }
  }
}
