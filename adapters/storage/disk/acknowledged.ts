/**
 * The file `acknowledged` has the number of a record that was acknowledged, and the index of an
 * entry that was committed.
 *
 * Recovery detects damage in the middle of the log, because a valid record follows. Damage at the
 * end looks like an incomplete write, unless the record number shows that it was acknowledged. The
 * index lets a restarted node apply what it knows to be committed.
 *
 * The file also says how long the logs of other nodes were, to recognize older copies of them,
 * and holds the marks with which the next run checks its replay.
 */
import type { FileHandle } from 'node:fs/promises';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogIndex, NodeId, Term } from '../../../lib/position.js';
import { crc32 } from '../../codec/checksum.js';
import { numberBytes, readNumber } from '../records.js';
import type { ReplayMarks } from '../../codec/replay-marks.js';
import { fileMode, writeWhole } from './folder.js';

const fileName = 'acknowledged';

/** The file may lag by this time, because writes don't wait for it. */
const intervalMs = 100;

/** In this term, another node has acknowledged this index, or committed it as the leader. */
export interface PeerLog {
  readonly term: Term;
  readonly index: LogIndex;
  readonly wasLeader: boolean;
  /** The latest known start of that node. `run` is a random id of that start. */
  readonly start?: { readonly run: number; readonly generation: number } | undefined;
}

export interface Noted {
  /** The number of the last record that was acknowledged. */
  readonly number: number;
  /** Entries up to this index were committed. */
  readonly commitIndex: LogIndex;
  readonly peerLogs: ReadonlyMap<NodeId, PeerLog>;
  readonly marks?: ReplayMarks | undefined;
}

/** A number that is missing or unreadable is 0. */
export async function readAcknowledged(folder: string): Promise<Noted> {
  const bytes = await readFile(join(folder, fileName)).catch(() => Buffer.alloc(0));
  const [number = 0, commitIndex = 0] = [0, 1].map((at) => numberAt(bytes, at));
  const [peerLogs = [], marks] = linesOf(bytes.subarray(2 * checkedBytes));
  return {
    number,
    commitIndex,
    peerLogs: new Map(peerLogs as [NodeId, PeerLog][]),
    ...(marks !== undefined && { marks: marks as ReplayMarks }),
  };
}

/** Lines of JSON follow the two numbers, each after its checksum. Stops at an invalid one. */
function linesOf(bytes: Buffer): unknown[] {
  const rest = bytes.subarray(checkedBytes);
  const line = rest.subarray(0, rest.indexOf('\n') + 1);
  const isValid = line.length > 0 && numberAt(bytes, 0) === crc32(line);
  return isValid ? [JSON.parse(line.toString()), ...linesOf(rest.subarray(line.length))] : [];
}

function checkedLine(value: unknown): Buffer {
  const line = Buffer.from(`${JSON.stringify(value)}\n`);
  return Buffer.concat([checked(crc32(line)), line]);
}

/** Each number is followed by its checksum. */
const checkedBytes = 12;

function numberAt(bytes: Buffer, at: number): number {
  const part = bytes.subarray(at * checkedBytes, (at + 1) * checkedBytes);
  const isValid =
    part.length === checkedBytes && part.readUInt32BE(8) === crc32(part.subarray(0, 8));
  return isValid ? readNumber(part.subarray(0, 8)) : 0;
}

function checked(number: number): Buffer {
  const bytes = Buffer.alloc(checkedBytes);
  bytes.set(numberBytes(number));
  bytes.writeUInt32BE(crc32(bytes.subarray(0, 8)), 8);
  return bytes;
}

export class Acknowledged {
  private timer: NodeJS.Timeout | null = null;
  private writing: Promise<void> = Promise.resolve();
  private isQueued = false;

  private constructor(
    private readonly file: FileHandle,
    private readonly noted: Noted,
  ) {}

  /** Writes and syncs the first numbers. */
  static async open(folder: string, noted: Noted): Promise<Acknowledged> {
    const file = await open(join(folder, fileName), 'a+', fileMode).then(async (made) => {
      await made.close();
      return open(join(folder, fileName), 'r+');
    });
    const acknowledged = new Acknowledged(file, { ...noted });
    try {
      await acknowledged.write();
      await file.sync();
    } catch (error) {
      await file.close();
      throw error;
    }
    return acknowledged;
  }

  /** Writes the numbers soon, or with `isUrgent` at once. */
  note(change: Partial<Noted>, isUrgent = false): void {
    Object.assign(this.noted, change);
    if (isUrgent) this.flush();
    else if (!this.isQueued) this.timer ??= setTimeout(() => this.flush(), intervalMs).unref();
  }

  async close(): Promise<void> {
    this.flush();
    await this.writing;
    await this.file.close();
  }

  /** One write runs at a time, and at most one waits. */
  private flush(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
    if (this.isQueued) return;
    this.isQueued = true;
    this.writing = this.writing.then(() => {
      this.isQueued = false;
      return this.write().catch(ignore);
    });
  }

  private async write(): Promise<void> {
    const { number, commitIndex, peerLogs, marks } = this.noted;
    const lines = [[...peerLogs], ...(marks ? [marks] : [])].map(checkedLine);
    const bytes = Buffer.concat([...[number, commitIndex].map(checked), ...lines]);
    await writeWhole(this.file, bytes, 0);
  }
}

/** Ignores a failed write: the older numbers stay valid, and only cover less of the log. */
const ignore = (): void => undefined;
