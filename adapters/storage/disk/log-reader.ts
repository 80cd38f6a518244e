/** Reads commands back from the segments of an open log. */
import { lastIndex, positionedEntries, termAt } from '../../../lib/entries.js';
import type { LogEntries } from '../../../lib/entries.js';
import type { LogIndex } from '../../../lib/position.js';
import { byteCodec } from '../../codec/values.js';
import { damaged, decoded } from '../records.js';
import { storeErrorOf } from './folder.js';
import type { Block } from './log-blocks.js';
import { blockCost, unpackBlocks } from './log-blocks.js';
import { placeIn, readSegment } from './log-record.js';

/** Where a record is: its segment, and its first and last offset. */
export interface RecordPlace {
  readonly segment: number;
  readonly start: number;
  readonly end: number;
}

/** Consecutive records of a segment. */
interface Extent {
  readonly segment: number;
  readonly start: number;
  end: number;
  records: number;
  /** The range of the entries in them, also of those that were truncated later. */
  after: LogIndex;
  last: LogIndex;
}

/** An extent is read in one step. It is full at this size; each record adds `blockCost`. */
const extentBytes = 256 << 10;

export class LogReader {
  /** In the order of the records. */
  private extents: Extent[] = [];

  constructor(private readonly folder: string) {}

  /** Adds a record that is durable. */
  add(place: RecordPlace, blocks: readonly Block<unknown>[]): void {
    const extent = this.extentFor(place);
    extent.end = place.end;
    extent.records += 1;
    for (const block of blocks) {
      if (block.type !== 'entries') continue;
      extent.after = Math.min(extent.after, block.entries.prevPosition.index);
      extent.last = Math.max(extent.last, lastIndex(block.entries));
    }
  }

  private extentFor({ segment, start }: RecordPlace): Extent {
    const newest = this.extents.at(-1);
    if (newest?.segment === segment) {
      if (newest.end - newest.start + newest.records * blockCost < extentBytes) return newest;
    }
    const extent = { segment, start, end: start, records: 0, after: Infinity, last: 0 };
    this.extents.push(extent);
    return extent;
  }

  /** The highest index that a segment has ever held. */
  lastIndexIn(segment: number): LogIndex {
    const extents = this.extents.filter((each) => each.segment === segment);
    return extents.reduce((highest, { last }) => Math.max(highest, last), 0);
  }

  /** Call it before a segment is deleted. */
  remove(segment: number): void {
    this.extents = this.extents.filter((each) => each.segment !== segment);
  }

  /** See `CommandReader`. */
  async read(wanted: LogEntries): Promise<Map<LogIndex, Uint8Array>> {
    const commands = new Map<LogIndex, Uint8Array>();
    const isNeeded = ({ after, last }: Extent): boolean =>
      after < lastIndex(wanted) && last > wanted.prevPosition.index;
    for (const extent of this.extents.filter(isNeeded)) {
      for (const entries of await this.entriesIn(extent)) {
        for (const { position, entry } of positionedEntries(entries)) {
          // Truncated entries are still in the files. But "if two entries in different logs have
          // the same index and term, then they store the same command" (§5.3).
          const isWanted = termAt(wanted, position.index) === position.term;
          if (isWanted && entry.type === 'command') commands.set(position.index, entry.command);
        }
      }
    }
    return commands;
  }

  /** Returns none if the segment was deleted meanwhile. */
  private async entriesIn(extent: Extent): Promise<LogEntries<Uint8Array>[]> {
    const { folder } = this;
    const { segment, start, end } = extent;
    const found: LogEntries<Uint8Array>[] = [];
    try {
      await readSegment(folder, segment, async (reader) => {
        for (let position = start; position < end;) {
          const place = placeIn(folder, segment, position);
          const record = await reader.recordAt(position);
          if (record === null) throw damaged(place);
          const blocks = decoded(() => [...unpackBlocks(record.body, byteCodec)], place);
          for (const block of blocks) if (block.type === 'entries') found.push(block.entries);
          position = record.end;
        }
      });
    } catch (error) {
      if (this.extents.includes(extent)) throw storeErrorOf(folder, error);
    }
    return found;
  }
}
