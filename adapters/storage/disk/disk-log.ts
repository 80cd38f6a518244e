/** Writes storage actions to the segments of the log, and deletes what a snapshot covers. */
import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import type { StorageAction } from '../../../lib/action.js';
import { contains } from '../../../lib/entries.js';
import type { LogIndex, LogPosition } from '../../../lib/position.js';
import type { Codec } from '../../codec/values.js';
import { invalidWrite } from '../group-commit.js';
import {
  fileMode,
  removeInSteps,
  segmentPath,
  storeErrorOf,
  syncFolder,
  writeWhole,
} from './folder.js';
import type { KeptCommands } from './kept-commands.js';
import { keepCommands } from './kept-commands.js';
import type { Block, Head, SnapshotFile } from './log-blocks.js';
import { blockCost, packBlock, slicesOf } from './log-blocks.js';
import type { LogContent } from './log-content.js';
import type { LogReader, RecordRange } from './log-reader.js';
import { RecordBuilder } from './log-record.js';
import type { LogEnd } from './log-recovery.js';
import type { SnapshotFiles } from './snapshot-files.js';
import { synchronous } from './system.js';

/** A longer batch becomes several records, so that no step takes long. */
const maxRecordBytes = 1 << 20;

/**
 * If the log grows too fast for a running snapshot, a write waits. The wait is short, because a
 * leader steps down if its disk hangs.
 */
const waitMs = { step: 2, longest: 50 };

const notWritten =
  'its snapshot was not written. The files of saveAndLoad need a websocketNetwork with ' +
  'store.snapshots. Otherwise leave out saveAndLoad, and give diskStore the option snapshots';

type Actions<C> = readonly StorageAction<C, SnapshotFile>[];

export interface DiskLogOptions<C> {
  readonly folder: string;
  readonly commands: Codec<C>;
  /** Without commands. */
  readonly content: LogContent<Uint8Array>;
  readonly writer: SegmentWriter;
  readonly reader: LogReader;
  readonly snapshots: SnapshotFiles;
}

export class DiskLog<C> {
  private deleting: Promise<unknown> = Promise.resolve();
  /** The segments that a durable snapshot covers, oldest first, with their highest index. */
  private readonly coveredSegments: { readonly segment: number; readonly last: LogIndex }[] = [];
  private retainedAfter: LogIndex = Infinity;
  private readonly commands: KeptCommands<C>;

  constructor(private readonly options: DiskLogOptions<C>) {
    this.commands = keepCommands(options.commands);
  }

  /** The number of the last record. */
  get number(): number {
    return this.options.writer.number;
  }

  has(position: LogPosition): boolean {
    return contains(this.options.content.log, position);
  }

  /** Writes the head of a new run. */
  async begin(head: Head): Promise<void> {
    const { content, writer } = this.options;
    content.apply({ type: 'head', head });
    if (writer.isFull) await this.rotate();
    this.addHead();
    try {
      await writer.append(true);
    } catch (error) {
      await writer.takeBack();
      throw error;
    }
  }

  /** Resolves when all actions survive a power loss. Rejects with a StoreError. */
  async write(actions: Actions<C>): Promise<void> {
    const { folder, writer, reader, content, snapshots } = this.options;
    const before = content.snapshot;
    for (let ms = 0; snapshots.isBehindLog && ms < waitMs.longest; ms += waitMs.step) {
      await setTimeout(waitMs.step);
    }
    try {
      if (writer.isFull) {
        await this.rotate();
        this.addHead();
      }
      for (const { blocks, isLast } of this.encode(actions)) {
        reader.add(await writer.append(isLast), blocks);
      }
    } catch (error) {
      await writer.takeBack();
      throw storeErrorOf(folder, error);
    }
    const { snapshot } = content;
    if (snapshot === null || snapshot === before) return;
    // Choose the segments now: the next write can add a snapshot that is not durable yet.
    for (const segment of content.takeCovered()) {
      this.coveredSegments.push({ segment, last: reader.lastIndexIn(segment) });
    }
    this.deleteCovered();
    this.deleteLater(() => snapshots.use(snapshot.data));
  }

  /** See `CommandReader`. */
  retainAfter(index: LogIndex): void {
    this.retainedAfter = index;
    this.deleteCovered();
  }

  async close(): Promise<void> {
    this.commands.clear();
    this.retainAfter(Infinity);
    await this.deleting;
    await this.options.writer.close();
  }

  private async rotate(): Promise<void> {
    const { content, writer } = this.options;
    const { segment, number } = writer;
    await writer.rotate();
    if (number > 0) content.close(segment);
  }

  /**
   * Adds the head and the snapshot to the record, so that recovery does not need them from earlier
   * segments.
   */
  private addHead(): void {
    const { head, snapshot, last } = this.options.content;
    const { record } = this.options.writer;
    if (head) record.add(packBlock({ type: 'head', head: { ...head, last } }));
    if (snapshot) record.add(packBlock({ type: 'snapshot', snapshot }));
  }

  /** Adds to the next record, and yields whenever it has to be written. */
  private *encode(actions: Actions<C>): Generator<{ blocks: Block<unknown>[]; isLast: boolean }> {
    const { folder, content, snapshots, writer } = this.options;
    const blocks: Block<unknown>[] = [];
    let bytes = 0;
    try {
      for (const block of this.blocksOf(actions)) {
        if (bytes >= maxRecordBytes) {
          yield { blocks: blocks.splice(0), isLast: false };
          bytes = 0;
        }
        content.apply(block);
        blocks.push(block);
        const [prefix, body] = packBlock(block);
        writer.record.add([prefix, body]);
        snapshots.logBytes += body.length;
        bytes += blockCost + body.length;
      }
    } catch (cause) {
      throw invalidWrite(folder, cause);
    }
    yield { blocks, isLast: true };
  }

  private *blocksOf(actions: Actions<C>): Generator<Block<Uint8Array>> {
    const { content, snapshots } = this.options;
    for (const { hardState, snapshot, entries } of actions) {
      if (snapshot) {
        if (!snapshots.has(snapshot.data)) throw new RangeError(notWritten);
        yield content.blockOf(snapshot);
      }
      if (entries) {
        for (const slice of slicesOf(entries, this.commands, maxRecordBytes)) {
          yield { type: 'entries', entries: slice };
        }
      }
      if (hardState && content.head) {
        const { cluster, node, generation, last } = content.head;
        const { currentTerm, votedFor, triedAfter } = hardState;
        const head = { cluster, node, generation, currentTerm, votedFor, last };
        yield { type: 'head', head: triedAfter === undefined ? head : { ...head, triedAfter } };
      }
    }
  }

  /** Deletes the oldest segment first, so that a crash leaves no gap in the log. */
  private deleteCovered(): void {
    const { folder, reader } = this.options;
    while (
      this.coveredSegments[0] !== undefined &&
      this.coveredSegments[0].last <= this.retainedAfter
    ) {
      const { segment } = this.coveredSegments[0];
      this.coveredSegments.shift();
      reader.remove(segment);
      this.deleteLater(() => removeInSteps(segmentPath(folder, segment)));
    }
  }

  /** If the deletion fails, the store deletes the files when it is opened the next time. */
  private deleteLater(deletion: () => Promise<void>): void {
    this.deleting = this.deleting.then(deletion).catch(() => undefined);
  }
}

/** Appends records to the newest segment, and begins the next one when it is full. */
export class SegmentWriter {
  /** What `append` writes next. */
  readonly record = new RecordBuilder();
  /** Zeros were written up to this position of the segment. */
  private zeroedTo = 0;
  /** Where the batch begins that is not durable yet. A batch stays within one segment. */
  private batchStart: number | null = null;

  private constructor(
    private readonly folder: string,
    private readonly segmentBytes: number,
    private end: LogEnd,
    private file: FileHandle | null,
  ) {}

  /** Continues after the end. Syncs what an earlier run may have written without a sync. */
  static async open(folder: string, segmentBytes: number, end: LogEnd): Promise<SegmentWriter> {
    if (end.number === 0) return new SegmentWriter(folder, segmentBytes, end, null);
    const file = await open(segmentPath(folder, end.segment), constants.O_RDWR | synchronous);
    try {
      await file.sync();
    } catch (error) {
      await file.close();
      throw error;
    }
    return new SegmentWriter(folder, segmentBytes, end, file);
  }

  /** The number of the last record. */
  get number(): number {
    return this.end.number;
  }

  get segment(): number {
    return this.end.segment;
  }

  /** The next batch has to begin a new segment. */
  get isFull(): boolean {
    return this.end.isTorn || this.end.position >= this.segmentBytes;
  }

  /**
   * Begins the next segment. Its size is set now, so that a write does not have to change it. An
   * incomplete segment of that number is overwritten.
   */
  async rotate(): Promise<void> {
    await this.close();
    const segment = this.end.segment + 1;
    const flags = constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC | synchronous;
    this.file = await open(segmentPath(this.folder, segment), flags, fileMode);
    await this.file.truncate(this.segmentBytes);
    await this.file.sync();
    await syncFolder(this.folder);
    this.zeroedTo = 0;
    const salt = randomBytes(4).readUInt32BE();
    const { number, checksum } = this.end;
    this.end = { segment, salt, position: 0, number, checksum, isTorn: false };
  }

  /** Resolves when the record survives a power loss. */
  async append(isLast: boolean): Promise<RecordRange> {
    const { file, end } = this;
    if (file === null) throw new Error('no segment was begun');
    const { bytes, number, checksum } = this.record.seal(end.salt, end, isLast);
    this.batchStart ??= end.position;
    await writeWhole(file, this.withZeros(bytes), end.position);
    if (synchronous === 0) await file.datasync();
    if (isLast) this.batchStart = null;
    const { segment, salt, position: start, isTorn } = end;
    this.end = { segment, salt, position: start + bytes.length, number, checksum, isTorn };
    return { segment, start, end: this.end.position };
  }

  /**
   * Removes a batch that has failed, and so was never acknowledged. The next run could not tell its
   * remains from a damaged acknowledged write, and would not vote. Only `close` may follow.
   */
  async takeBack(): Promise<void> {
    const { file, batchStart } = this;
    if (file === null || batchStart === null) return;
    try {
      // Unlike overwriting with zeros, this needs no room.
      await file.truncate(batchStart);
      await file.sync();
    } catch {
      // The next run finds a cut tail, as after a power loss. The caller reports the first error.
    }
  }

  async close(): Promise<void> {
    await this.file?.close();
    this.file = null;
  }

  /**
   * Pads a short record with zeros, so that later writes use allocated blocks. A write into new
   * blocks must also sync the metadata of the file, which takes up to twice as long.
   */
  private withZeros(record: Buffer): Buffer {
    const { position } = this.end;
    const length = Math.min(Math.floor(this.segmentBytes / 64), this.segmentBytes - position);
    if (position + record.length <= this.zeroedTo || record.length > length / 8) return record;
    this.zeroedTo = position + length;
    return this.record.padded(record.length, length);
  }
}
