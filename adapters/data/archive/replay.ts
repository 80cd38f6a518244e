/** Loads a base, and applies the entries after it as a node does. */
import { EMPTY, merge } from 'rxjs';
import type { LogPosition } from '../../../lib/index.js';
import { origin } from '../../../lib/index.js';
import { DecodeError } from '../../codec/index.js';
import type { Pieces } from '../../node/replica/internal.js';
import { historyNote, Pace, ReplicatedState } from '../../node/replica/internal.js';
import { BackupError } from '../../node/server/internal.js';
import type { Store } from '../store/internal.js';
import { createStore, revisionAt } from '../store/internal.js';
import { holeAfter, HoleError } from './holes.js';
import { indexOf } from './stretches.js';
import type { Moment, Point } from './moment.js';
import { describePoint } from './moment.js';
import { readingMachine } from './private-state.js';
import { RangeCursor } from './ranges.js';
import type { Base, Entry, EntryRange, KeptLog, OpenRange, Source } from './source.js';
import { ArchiveError, UnknownData } from './source.js';
import type { Step } from './steps.js';
import { stepsOf } from './steps.js';

export interface PastOptions {
  /** Default: the end of the source. */
  readonly at?: Moment | undefined;
  /** Of a node's folder, also takes the entries that may not be committed. Default false. */
  readonly takesAll?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** Whether the error is about one file, for which another one may stand in. */
export function isDamage(error: unknown): error is Error {
  if (error instanceof UnknownData) return false;
  return error instanceof ArchiveError || error instanceof BackupError;
}

/** A replay in memory is twice as fast, so only a larger state moves into the file. */
export const replayLimits = { memoryBytes: 64 << 20 };

/** How many damaged files a reader names. A disk can lose all files of a week. */
export const maxNamed = 100;

export interface Opened {
  readonly log: KeptLog;
  readonly range: EntryRange;
  readonly checksum: string | undefined;
}

/** Throws an ArchiveError if a range follows another one of its log, but not in the chain. */
export function requireChain(before: Opened | null, range: EntryRange, content: OpenRange): void {
  if (before === null || before.range.last + 1 !== range.first) return;
  if ((content.previous ?? before.checksum) === before.checksum) return;
  throw new ArchiveError(range.path, `its checksum does not continue ${before.range.path}`);
}

export class Replay {
  store: Store;
  /** The commits of whichever store has the state. */
  readonly commit$: Store['commit$'];
  state: ReplicatedState;
  cluster = '';
  /** Of the last entry that is applied, or partly applied. */
  position: LogPosition = origin;
  /** Of the last write, also while it is applied. At first it is that of the base. */
  point: Point = { revision: 0, time: null };
  /** The time of the first write after the base. Undefined: there was none. */
  firstTime: number | null | undefined;
  /** Runs after each entry. */
  onEntry: (() => Promise<void>) | undefined;
  /** The steps of the last entry that come after the revision of the last `advance`. */
  private rest: readonly Step[] = [];
  private opened: Opened | null = null;
  private readonly cursors: readonly RangeCursor[];
  private replacedFiles = 0;
  private readonly pace = new Pace(50);

  constructor(
    readonly source: Source,
    private readonly largeStore: Store,
    private readonly options: PastOptions,
  ) {
    this.cursors = source.logs.map((log) => new RangeCursor(log));
    this.store = largeStore.file ? createStore({}) : largeStore;
    this.commit$ = merge(this.store.commit$, largeStore.file ? largeStore.commit$ : EMPTY);
    this.state = new ReplicatedState(readingMachine(this.store));
  }

  /** A damaged base leaves the state as it is. */
  async load(base: Base): Promise<void> {
    this.options.onProgress?.('Checking the snapshot');
    const { cluster, position, pieces, bytes } = await base.open();
    await this.restore(pieces, bytes);
    this.cluster = cluster;
    this.position = position;
    this.point = { revision: revisionAt(base.index), time: null };
    this.firstTime = undefined;
    this.rest = [];
  }

  /**
   * Applies the writes up to a revision. Rejects with an ArchiveError at a missing or damaged file,
   * before it applies any of it.
   */
  async advance(revision: number): Promise<void> {
    const start = this.position.index;
    const end = indexOf(revision);
    this.applySteps(this.rest, this.position, revision);
    while (this.position.index < end) {
      const before = this.position.index;
      for await (const entry of (await this.openNext()).entries) {
        if (entry.position.index <= before) continue;
        if (entry.position.index > end) break;
        this.apply(entry, revision);
        if (this.store !== this.largeStore && this.store.bytes > replayLimits.memoryBytes) {
          await this.restore(this.state.snapshot(), this.store.bytes);
        }
        await this.store.file?.makeRoom();
        await this.onEntry?.();
        if (!this.pace.isDue) continue;
        const percent = Math.floor((100 * (this.position.index - start)) / (end - start));
        await this.pause(`Replaying the log: ${percent}%, at ${describePoint(this.point)}`);
      }
      if (this.position.index === before) throw this.broken();
    }
  }

  private async restore(pieces: Pieces, bytes: number): Promise<void> {
    if (bytes > replayLimits.memoryBytes) this.store = this.largeStore;
    this.store.format.active = 0;
    this.state = new ReplicatedState(readingMachine(this.store));
    try {
      (await this.state.restore(this.counted(pieces)))();
    } catch (cause) {
      throw cause instanceof DecodeError ? new UnknownData(this.source.path, cause) : cause;
    }
  }

  /** Opens a range with the next entry. It stays with one node while that has one. */
  private async openNext(): Promise<OpenRange> {
    const { source, opened } = this;
    const next = this.position.index + 1;
    const faults: Error[] = [];
    const same = this.cursors.filter(({ log }) => log === opened?.log);
    for (const cursor of new Set([...same, ...this.cursors])) {
      const { log } = cursor;
      try {
        const range = await cursor.rangeWith(next);
        if (range === undefined) continue;
        const content = await range.open();
        this.requireLink(log, range, content);
        this.opened = { log, range, checksum: content.checksum };
        for (const { message } of faults) this.warnOfReplaced(`${message}. Read ${range.path}`);
        return content;
      } catch (error) {
        if (!isDamage(error)) throw error;
        faults.push(error);
      }
    }
    throw faults[0] ?? new HoleError(source.path, await holeAfter(source, next - 1));
  }

  private warnOfReplaced(text: string): void {
    this.replacedFiles += 1;
    if (this.replacedFiles > maxNamed + 1) return;
    const last = 'More files are damaged: rxraft verify counts them.';
    this.options.onWarning?.(this.replacedFiles > maxNamed ? last : text);
  }

  private requireLink(log: KeptLog, range: EntryRange, content: OpenRange): void {
    const { history } = content;
    if (history !== undefined && history !== (this.state.notes.get(historyNote) ?? history)) {
      throw new ArchiveError(range.path, 'the file belongs to another history than those before');
    }
    if (this.opened?.log === log) requireChain(this.opened, range, content);
  }

  private apply(next: Entry, upTo: number): void {
    const { term, index } = next.position;
    const isInTerm = next.entry.type === 'term' || term === this.position.term;
    if (index !== this.position.index + 1 || !isInTerm) throw this.broken();
    this.applySteps(stepsOf(next), next.position, upTo);
    this.position = next.position;
  }

  private applySteps(steps: readonly Step[], { term, index }: LogPosition, upTo: number): void {
    this.rest = steps.filter(({ revision }) => revision > upTo);
    for (const { item, offset, revision, isWrite, time } of steps) {
      if (revision > upTo) break;
      if (isWrite) {
        this.point = { revision, time };
        this.firstTime ??= time;
      }
      try {
        this.state.apply(item, { term, index, offset });
      } catch (cause) {
        // Any other error refuses the command, as it does on each node.
        if (cause instanceof DecodeError) throw new UnknownData(this.source.path, cause);
      }
    }
  }

  private broken(): ArchiveError {
    const { path } = this.opened?.range ?? this.source;
    return new ArchiveError(path, `it does not continue log entry ${this.position.index}`);
  }

  private async *counted(pieces: Pieces): AsyncGenerator<Uint8Array, void> {
    let bytes = 0;
    for await (const piece of pieces) {
      yield piece;
      bytes += piece.length;
      if (this.pace.isDue) await this.pause(`Loading the snapshot: ${Math.round(bytes / 1e6)} MB`);
    }
  }

  private async pause(progress: string): Promise<void> {
    this.options.onProgress?.(progress);
    await this.pace.pause();
    this.options.signal?.throwIfAborted();
  }
}
