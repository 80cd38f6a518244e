/**
 * The format of the log. A segment is a file of records, followed by zeros:
 *
 *     0   'rxl' and the version of the format
 *     4   a random number of the segment, so that no value of a client can hold a valid record
 *     8   the number of the record, which increases by one
 *     14  1 if the record completes a batch, 0 if the next one continues it
 *     15  unused
 *     16  the length of the body
 *     20  the checksum of the record before
 *     24  the checksum of all other bytes
 *     28  the body: blocks
 *
 * A record that does not follow the one before it, by number and checksum, is not part of the log,
 * for example one that was truncated.
 */
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { StoreError } from '../store.js';
import { segmentPath } from './folder.js';

/** Increment it with every change of the format. */
const formatVersion = 1;

const headerBytes = 28;
const checksumOffset = 24;

/** What the next record refers to. */
export interface Link {
  readonly number: number;
  readonly checksum: number;
}

export interface LogRecord extends Link {
  readonly previous: number;
  readonly isLast: boolean;
  /** Valid until the next record is read. */
  readonly body: Uint8Array;
  /** The position of its end in the segment. */
  readonly end: number;
}

/** The first eight bytes of each record of a segment, or four if its random number is not known. */
function markOf(salt: number | null): Buffer {
  const mark = Buffer.from(`rxl${String.fromCharCode(formatVersion)}0000`, 'latin1');
  if (salt === null) return mark.subarray(0, 4);
  mark.writeUInt32BE(salt, 4);
  return mark;
}

/** Builds one record after the other, in the same buffer. */
export class RecordBuilder {
  private buffer = Buffer.concat([markOf(null)], headerBytes);
  private length = headerBytes;

  /** Copies the parts to the end of the body. */
  add(parts: readonly Uint8Array[]): void {
    for (const part of parts) {
      const end = this.length + part.length;
      if (end > this.buffer.length) this.buffer = Buffer.concat([this.buffer], 2 * end);
      this.buffer.set(part, this.length);
      this.length = end;
    }
  }

  /** Completes the record after `before`. Its bytes are valid until the next one is built. */
  seal(salt: number, before: Link, isLast: boolean): Link & { readonly bytes: Buffer } {
    const bytes = this.buffer.subarray(0, this.length);
    this.length = headerBytes;
    const number = before.number + 1;
    bytes.writeUInt32BE(salt, 4);
    bytes.writeUIntBE(number, 8, 6);
    bytes.writeUInt16BE(isLast ? 256 : 0, 14);
    bytes.writeUInt32BE(bytes.length - headerBytes, 16);
    bytes.writeUInt32BE(before.checksum, 20);
    const checksum = checksumOf(bytes);
    bytes.writeUInt32BE(checksum, checksumOffset);
    return { bytes, number, checksum };
  }

  /** Returns the sealed record, padded with zeros. The next `add` or `seal` overwrites it. */
  padded(recordBytes: number, totalBytes: number): Buffer {
    if (totalBytes > this.buffer.length) this.buffer = Buffer.concat([this.buffer], totalBytes);
    return this.buffer.subarray(0, totalBytes).fill(0, recordBytes);
  }
}

function checksumOf(record: Buffer): number {
  return crc32(record.subarray(headerBytes), crc32(record.subarray(0, checksumOffset)));
}

const windowBytes = 256 << 10;
const zeros = Buffer.alloc(1 << 20);

/** The file and the offset, for errors. */
export function placeIn(folder: string, segment: number, position: number): string {
  return `${segmentPath(folder, segment)}, offset ${position}`;
}

/** Opens a segment for the time of `read`. */
export async function readSegment<T>(
  folder: string,
  segment: number,
  read: (reader: SegmentReader) => Promise<T>,
): Promise<T> {
  const path = segmentPath(folder, segment);
  const file = await open(path);
  try {
    const { size } = await file.stat();
    return await read(new SegmentReader(file, path, segment, size));
  } finally {
    await file.close();
  }
}

/** Reads a segment from a position on. */
export class SegmentReader {
  /** The random number of the segment. Null until its first record was read. */
  salt: number | null = null;
  private window = Buffer.alloc(0);
  private start = 0;

  constructor(
    private readonly file: FileHandle,
    readonly path: string,
    readonly segment: number,
    private readonly size: number,
  ) {}

  /** The record at this position, or null if there is no valid one. */
  async recordAt(position: number): Promise<LogRecord | null> {
    const header = await this.bytesAt(position, headerBytes);
    if (header.length < headerBytes) return null;
    if (header.toString('latin1', 0, 3) !== 'rxl') return null;
    const end = position + headerBytes + header.readUInt32BE(16);
    if (end > this.size) return null;
    const record = await this.bytesAt(position, end - position);
    const checksum = record.readUInt32BE(checksumOffset);
    if (checksum !== checksumOf(record)) return null;
    const [version] = record.subarray(3);
    if (version !== formatVersion) {
      const text = `format version ${version}, but this version of rxraft reads ${formatVersion}`;
      throw new StoreError('version', this.path, `${text}: use the version that wrote it`);
    }
    const salt = record.readUInt32BE(4);
    if (salt !== (this.salt ?? salt)) return null;
    if (position === 0) this.salt = salt;
    return {
      number: record.readUIntBE(8, 6),
      isLast: record.readUInt16BE(14) === 256,
      previous: record.readUInt32BE(20),
      checksum,
      body: record.subarray(headerBytes),
      end,
    };
  }

  /** What follows the last record: zeros, the rest of an incomplete write, or a later record. */
  async rest(position: number, last: Link): Promise<'empty' | 'incomplete' | 'later'> {
    const mark = markOf(this.salt);
    const buffer = Buffer.allocUnsafe(Math.min(zeros.length, this.size - position));
    let rest: 'empty' | 'incomplete' = 'empty';
    for (let at = position; at < this.size;) {
      const { bytesRead } = await this.file.read(buffer, 0, buffer.length, at);
      const bytes = buffer.subarray(0, bytesRead);
      let next = at + bytesRead;
      if (!bytes.equals(zeros.subarray(0, bytesRead))) {
        rest = 'incomplete';
        const found = bytes.indexOf(mark);
        const record = found < 0 ? null : await this.recordAt(at + found);
        if (record !== null && record.number > last.number) return 'later';
        // A mark can begin within the last bytes.
        if (found >= 0) next = at + found + 1;
        else if (next < this.size) next -= mark.length - 1;
      }
      at = next;
    }
    return rest;
  }

  /** Fewer bytes at the end of the file. */
  private async bytesAt(position: number, length: number): Promise<Buffer> {
    const begin = position - this.start;
    if (begin >= 0 && begin + length <= this.window.length) {
      return this.window.subarray(begin, begin + length);
    }
    const rest = Math.max(0, this.size - position);
    const window = Buffer.allocUnsafe(Math.min(Math.max(length, windowBytes), rest));
    let filled = 0;
    while (filled < window.length) {
      const missing = window.length - filled;
      const { bytesRead } = await this.file.read(window, filled, missing, position + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    this.window = window.subarray(0, filled);
    this.start = position;
    return this.window.subarray(0, length);
  }
}
