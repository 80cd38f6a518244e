/** Reads the log when a store is opened. It writes and repairs nothing. */
import { setImmediate } from 'node:timers/promises';
import { contains } from '../../../lib/entries.js';
import { origin } from '../../../lib/position.js';
import type { Codec } from '../../codec/values.js';
import { byteCodec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import type { Identity } from '../records.js';
import { damaged, decoded, rejectOtherOwner, replaceNode } from '../records.js';
import { StoreError } from '../store.js';
import { segmentPath, segmentsIn, storeErrorOf } from './folder.js';
import { rejectUnmigrated } from './first-release.js';
import type { Block } from './log-blocks.js';
import { unpackBlocks } from './log-blocks.js';
import { LogContent } from './log-content.js';
import type { RecordRange } from './log-reader.js';
import { LogReader } from './log-reader.js';
import type { Link, SegmentReader } from './log-record.js';
import { placeIn, readSegment } from './log-record.js';

const maxStepMs = 3;

/** Where the next record is written. */
export interface LogEnd extends Link {
  readonly segment: number;
  /** The random number of the segment. */
  readonly salt: number;
  readonly position: number;
  /** Bytes of an incomplete write follow, so the log has to go on in a new segment. */
  readonly isTorn: boolean;
}

export interface RecoveredLog<C> {
  readonly content: LogContent<C>;
  readonly reader: LogReader;
  readonly end: LogEnd;
  /** Bytes follow the end: of an unfinished write, or of a damaged one. */
  readonly isCut: boolean;
  /** Segments that are no part of the log any more. */
  readonly obsolete: readonly number[];
}

export interface LogOptions<C> extends Identity {
  readonly folder: string;
  readonly commands: Codec<C>;
}

/**
 * Recovers all acknowledged records, or throws a StoreError. `acknowledged` is the number of a
 * record that is known to have been acknowledged.
 */
export async function recoverLog<C>(
  options: LogOptions<C>,
  acknowledged: number,
): Promise<RecoveredLog<C>> {
  const { folder } = options;
  const segments = await segmentsIn(folder);
  // Read only the segments after the last gap: a power loss can undo the deletion of any old one.
  let start = segments.length;
  while (start > 1 && segments[start - 2] === (segments[start - 1] ?? 0) - 1) start -= 1;
  const live = segments.slice(start - 1);
  const [first = 1] = live;
  const recovery = new LogRecovery(options, first);
  for (const segment of live) await recovery.read(segment);
  const { content, reader, end } = recovery;
  if (end.number === 0 && first > 1) throw damaged(placeIn(folder, first, 0));
  if (end.number < acknowledged) {
    const text = `the log ends with record ${end.number}, but ${acknowledged} was acknowledged`;
    const place = end.number === 0 ? folder : placeIn(folder, end.segment, end.position);
    throw new StoreError('missing', place, `${text}: ${replaceNode}`);
  }
  if (!contains(content.log, content.snapshot?.position ?? origin)) {
    const path = segmentPath(folder, first - 1);
    throw new StoreError('gap', path, `this part of the log is missing: ${replaceNode}`);
  }
  const obsolete = [...segments.slice(0, -live.length), ...content.takeCovered()];
  for (const segment of obsolete) reader.remove(segment);
  return { content, reader, end, obsolete, isCut: recovery.isCut && end.number > 0 };
}

/** The node and the cluster that a folder belongs to, or null without a store. */
export async function ownerOf(folder: string): Promise<Identity | null> {
  await rejectUnmigrated(folder);
  try {
    for (const segment of (await segmentsIn(folder)).reverse()) {
      const record = await readSegment(folder, segment, (reader) => reader.recordAt(0));
      const [block] = record === null ? [] : unpackBlocks(record.body, byteCodec);
      if (block?.type === 'head') return { cluster: block.head.cluster, node: block.head.node };
    }
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw storeErrorOf(folder, error);
  }
}

class LogRecovery<C> {
  readonly content = new LogContent<C>('all');
  /** The end of the last complete batch. */
  end: LogEnd;
  isCut = false;
  readonly reader: LogReader;
  /** The records of a batch whose last record was not read yet. */
  private batch: (RecordRange & { readonly blocks: Block<C>[] })[] = [];
  private resumedAt = performance.now();

  constructor(
    private readonly options: LogOptions<C>,
    private readonly first: number,
  ) {
    this.reader = new LogReader(options.folder);
    this.end = { segment: first - 1, salt: 0, position: 0, number: 0, checksum: 0, isTorn: true };
  }

  /** Reads the next segment. */
  async read(segment: number): Promise<void> {
    await readSegment(this.options.folder, segment, (reader) => this.readRecords(reader));
  }

  private async readRecords(reader: SegmentReader): Promise<void> {
    const { segment } = reader;
    const { folder } = this.options;
    const before = this.end;
    let position = 0;
    let link: Link = before;
    this.batch = [];
    for (;;) {
      const record = await reader.recordAt(position);
      if (record === null) break;
      const follows = record.number === link.number + 1 && record.previous === link.checksum;
      const place = placeIn(folder, segment, position);
      if (!follows && position > 0) throw damaged(place);
      // Each segment was begun at the end of the one before it.
      if (!follows && segment > this.first) {
        throw damaged(placeIn(folder, before.segment, before.position));
      }
      const blocks = decoded(() => this.decode(record.body), place);
      this.batch.push({ segment, start: position, end: record.end, blocks });
      await this.pause();
      const { number, checksum, isLast } = record;
      link = { number, checksum };
      position = record.end;
      const salt = reader.salt ?? 0;
      if (isLast) this.complete({ segment, salt, position, ...link, isTorn: false }, place);
    }
    const rest = await reader.rest(position, link);
    if (rest === 'later') throw damaged(placeIn(folder, segment, position));
    if (rest === 'incomplete' || this.batch.length > 0) this.isCut = true;
    const isClean = this.end.segment === segment && this.end.position === position;
    if (rest === 'incomplete' || !isClean) this.end = { ...this.end, isTorn: true };
  }

  /** Lets other work run every few milliseconds. */
  private async pause(): Promise<void> {
    if (performance.now() - this.resumedAt < maxStepMs) return;
    await setImmediate();
    this.resumedAt = performance.now();
  }

  private decode(body: Uint8Array): Block<C>[] {
    const { folder, commands } = this.options;
    return Array.from(unpackBlocks(body, commands), (block) => {
      if (block.type === 'head') rejectOtherOwner(block.head, { ...this.options, where: folder });
      return block;
    });
  }

  private complete(end: LogEnd, place: string): void {
    if (this.end.number > 0 && end.segment !== this.end.segment)
      this.content.close(this.end.segment);
    try {
      for (const { blocks } of this.batch) for (const block of blocks) this.content.restore(block);
    } catch (error) {
      throw new StoreError('gap', place, `${errorMessage(error)}: ${replaceNode}`);
    }
    for (const record of this.batch) this.reader.add(record, record.blocks);
    this.batch = [];
    this.end = end;
    this.isCut = false;
  }
}
