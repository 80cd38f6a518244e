/** Decides when the file of a machine is written, and holds entries back while it has no room. */
import type { Observable, SchedulerLike } from 'rxjs';
import { defer, exhaustMap, ignoreElements, merge, repeat, timer } from 'rxjs';
import type { LogEntries, LogPosition } from '../../../../lib/index.js';
import type { Batch } from '../operators/unloading.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import { checkpointOf, packCheckpoint } from './checkpoint.js';
import { readAhead } from './entry-steps.js';
import { Pace } from './pace.js';
import type { StateFile } from './state-file.js';
import { FileFault } from './state-file.js';

type Entries = LogEntries<Batch>;

/** A start after a crash applies the entries of about this time again. */
const commitMs = 1000;

/** Each commit has all sessions. Beyond this size, commits are up to ten times rarer. */
const usualSessionBytes = 128 << 10;

/** The same for its pages. Scattered writes change the same pages again in each second. */
const usualPageBytes = 1 << 20;

/** The changes for watches that a commit keeps. The last one before a stop keeps all. */
const usualRecentBytes = 64 << 10;

/**
 * A command needs about ten turns of the event loop, and background work delays each. A busy node
 * has few turns, so a slice grows to a `share` of the time since the last one.
 */
const workSlice = { leastMs: 1, mostMs: 8, share: 1 / 4 };

export class Commits {
  private committed: LogPosition | null = null;
  private committedBytes = 0;
  private readonly pace = new Pace();

  /** `applied`: null unless the state is exactly that of a position. */
  constructor(
    private readonly file: StateFile,
    private readonly state: ReplicatedState,
    private readonly applied: () => LogPosition | null,
  ) {}

  /** Commits regularly, and does the background work of the file once `resumed$` emits. */
  duty(resumed$: Observable<unknown>, scheduler: SchedulerLike): Observable<never> {
    return merge(
      defer(() => this.flush()).pipe(repeat({ delay: () => timer(this.pauseMs, scheduler) })),
      resumed$.pipe(exhaustMap(() => this.work().catch(ignoreFileFault))),
    ).pipe(ignoreElements());
  }

  /** Resolves when the file has all that is applied. Call it between entries. */
  async flush(): Promise<void> {
    const position = this.applied();
    this.committedBytes = this.file.changedBytes ?? 0;
    if (position === null) return;
    if (position === this.committed && !this.file.isChanged) return this.file.settled();
    await this.file.commit(this.checkpointAt(position));
  }

  async flushLast(): Promise<void> {
    const position = this.applied();
    if (position !== null) await this.file.commit(this.checkpointAt(position, Infinity));
  }

  /** Returns the entries, or a promise of them if they have to wait. */
  admit(entries: Entries): Entries | Promise<Entries> {
    const { file, pace } = this;
    const prepare = (): Entries | Promise<Entries> =>
      readAhead(file, entries, pace)?.then(() => entries) ?? entries;
    if (!file.isFull && !pace.isBlocking()) return prepare();
    return this.rest().catch(ignoreFileFault).then(prepare);
  }

  private get pauseMs(): number {
    const sessions = this.state.sessions.bytes / usualSessionBytes;
    return commitMs * Math.min(Math.max(sessions, this.committedBytes / usualPageBytes, 1), 10);
  }

  private async work(): Promise<void> {
    const { leastMs, mostMs, share } = workSlice;
    let pace = new Pace(leastMs);
    // The state is shown after the event that starts this.
    await Promise.resolve();
    while (this.applied() !== null && this.file.work()) {
      // A step may advance without changing a page.
      this.committed = null;
      if (!pace.isDue && !this.file.isFull) continue;
      const pausedAt = performance.now();
      await this.rest(pace);
      pace = new Pace(Math.min(Math.max(share * (performance.now() - pausedAt), leastMs), mostMs));
    }
  }

  private async rest(pace = this.pace): Promise<void> {
    const position = this.applied();
    if (position !== null && this.file.isFull)
      await this.file.makeRoom(this.checkpointAt(position));
    await pace.pause();
  }

  private checkpointAt(
    position: LogPosition,
    recentBytes = usualRecentBytes,
  ): Iterable<Uint8Array> {
    this.committed = position;
    return packCheckpoint(checkpointOf(this.state, position, recentBytes));
  }
}

/** `fault$` has reported its cause. */
function ignoreFileFault(error: unknown): void {
  if (!(error instanceof FileFault)) throw error;
}
