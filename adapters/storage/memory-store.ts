/** A store in memory: for tests, simulations, and nodes whose state may be lost. */
import type { ObservableInput, SchedulerLike } from 'rxjs';
import {
  asyncScheduler,
  BehaviorSubject,
  concat,
  defer,
  EMPTY,
  finalize,
  first,
  identity,
  tap,
  timer,
} from 'rxjs';
import type { HardState, StorageAction } from '../../lib/action.js';
import type { Recovered } from '../../lib/config.js';
import type { LogIndex } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import { groupCommit } from './group-commit.js';
import { MutableLog } from './mutable-log.js';
import type { ReplayMarks } from '../codec/replay-marks.js';
import { requireStartFrom } from './start-check.js';
import { linkStore, nextNumber } from './store-link.js';
import type { Store } from './store.js';
import { StoreError } from './store.js';

export { StoreError } from './store.js';
export type { StoreFault } from './store.js';

/**
 * Keeps the acknowledged data, by reference, when a store ends. Unsubscribe from the store to
 * simulate a crash, and create a new store on the same disk to simulate a restart.
 */
export class MemoryDisk<C = unknown, S = unknown> {
  private log = new MutableLog<C>();
  private hardState: HardState = { currentTerm: 0, votedFor: null };
  private snapshot: Snapshot<S> | null = null;
  private generation = 0;
  /** Entries up to this index are committed. */
  commitIndex: LogIndex = 0;
  /** What the reducer of a replica made of these entries. */
  marks: ReplayMarks | null = null;
  /** @internal */
  readonly source = `memory disk ${nextNumber()}`;
  private readonly held$ = new BehaviorSubject(false);
  /** The newest run, until it starts to write. */
  private newest: symbol | null = null;
  private lastWriter: symbol | null = null;
  private isInUse = false;

  /** From now on no write completes. A crash loses the data of pending writes. */
  hold(): void {
    this.held$.next(true);
  }

  /** Completes the pending writes. */
  release(): void {
    this.held$.next(false);
  }

  /** What a new store on this disk would recover. */
  get recovered(): Recovered<C, S> {
    const { generation, hardState, snapshot, commitIndex } = this;
    const known = { generation, ...hardState, snapshot, entries: this.log.entries() };
    return commitIndex === 0 ? known : { ...known, commitIndex };
  }

  /** See `erase` of `Store`. Throws a StoreError 'locked' while a store writes to the disk. */
  erase(hardState: HardState): void {
    if (this.isInUse) throw lockedDisk();
    this.log = new MutableLog();
    this.hardState = savedPartOf(hardState);
    this.snapshot = this.marks = null;
    this.commitIndex = 0;
  }

  /** Starts a run, and returns its key for `begin`. */
  open(): symbol {
    if (this.isInUse) throw lockedDisk();
    this.generation += 1;
    return (this.newest = Symbol('run'));
  }

  /** The run starts to write. Throws a StoreError 'locked' unless it is the newest one. */
  begin(run: symbol): void {
    if (this.newest !== run) throw lockedDisk();
    this.newest = null;
    this.lastWriter = run;
    this.isInUse = true;
  }

  /** Whether this run has written last, and no other one has started since. */
  isRunOf(run: symbol): boolean {
    return this.lastWriter === run && this.newest === null;
  }

  /** The run that wrote has ended. */
  end(): void {
    this.isInUse = false;
  }

  /** Completes when writes may complete. */
  get free$(): ObservableInput<unknown> {
    return this.held$.pipe(first((held) => !held));
  }

  /** Throws a StoreError 'failed' if the action does not fit the log. */
  write({ sequence, hardState, snapshot, entries }: StorageAction<C, S>): void {
    try {
      if (snapshot !== null) this.log.compactTo(snapshot.position);
      if (entries !== null) this.log.replaceAfter(entries);
    } catch (cause) {
      const location = `the memory disk, write ${sequence}`;
      throw new StoreError('failed', location, (cause as Error).message, { cause });
    }
    if (snapshot !== null) this.snapshot = snapshot;
    if (hardState !== null) this.hardState = savedPartOf(hardState);
  }
}

export interface MemoryStoreOptions {
  /**
   * Returns how long the next write takes, in milliseconds. Default: writes are synchronous, and
   * `persisted` is emitted before `next` returns.
   */
  readonly writeMs?: () => number;
  /** For `writeMs`. Default `asyncScheduler`. */
  readonly scheduler?: SchedulerLike;
  /**
   * Given the number of unacknowledged writes, returns how many of them, from the first, survive a
   * crash. Default: none.
   */
  readonly survivors?: (unacknowledged: number) => number;
}

/**
 * Opens a store in memory, for tests. To restart a node with its data, open the same `disk` again.
 * Throws a StoreError 'locked' while another store writes to the disk.
 *
 * @example
 * ```ts
 * import { loop, raft, type Adapters } from 'rxraft';
 * import { MemoryDisk, memoryStore } from 'rxraft/storage/memory';
 *
 * declare const others: Omit<Adapters, 'storage'>;
 *
 * const disk = new MemoryDisk();
 * const { recovered, storage } = memoryStore(disk);
 * const core = raft({ id: 'a', initialVoters: ['a', 'b', 'c'], ...recovered });
 * loop(core, { ...others, storage }).subscribe();
 * ```
 */
export function memoryStore<C, S>(
  disk: MemoryDisk<C, S> = new MemoryDisk(),
  options: MemoryStoreOptions = {},
): Store<C, S> {
  const { writeMs, scheduler = asyncScheduler, survivors = () => 0 } = options;
  let run = disk.open();
  const { recovered } = disk;
  const { source } = disk;
  let checkStart = requireStartFrom(recovered, 'the memory disk', source);
  let unwritten: StorageAction<C, S>[] = [];
  const write = (batch: readonly StorageAction<C, S>[]) =>
    concat(writeMs ? timer(writeMs(), scheduler) : EMPTY, disk.free$).pipe(
      tap({
        complete: () => {
          for (const action of batch) disk.write(action);
          unwritten.splice(0, batch.length);
        },
      }),
    );
  const crash = () => {
    for (const action of unwritten.slice(0, survivors(unwritten.length))) disk.write(action);
    unwritten = [];
    disk.end();
  };
  linkStore(
    recovered,
    { source },
    {
      marks: { saved: disk.marks, note: (marks) => disk.isRunOf(run) && (disk.marks = marks) },
    },
  );
  return {
    recovered,
    storage: (action$) =>
      defer(() => {
        disk.begin(run);
        const asked$ = action$.pipe(
          checkStart,
          tap((action) => unwritten.push(action)),
        );
        return asked$.pipe(groupCommit(write), finalize(crash));
      }),
    noteCommitted: (index) => (disk.commitIndex = index),
    marks: { saved: disk.marks, note: (marks) => (disk.marks = marks) },
    erase: (hardState) => {
      disk.erase(hardState);
      run = disk.open();
      checkStart = identity;
    },
    close: () => Promise.resolve(),
  };
}

/** `isCopy` is only for a store that can tell a copy. */
function savedPartOf({ currentTerm, votedFor, clusterId, triedAfter }: HardState): HardState {
  return {
    currentTerm,
    votedFor,
    ...(clusterId !== undefined && { clusterId }),
    ...(triedAfter !== undefined && { triedAfter }),
  };
}

function lockedDisk(): StoreError {
  return new StoreError('locked', 'the memory disk', 'another or a newer store uses it');
}
