/** What the reader needs of an archive, a backup or the folder of a stopped node. */
import type { LogIndex, LogPosition, PositionedEntry } from '../../../lib/index.js';
import type { Pieces } from '../../node/replica/internal.js';

/** Past data can't be read: a file is missing or damaged, or the moment is not covered. */
export class ArchiveError extends Error {
  override readonly name = 'ArchiveError';

  constructor(path: string, text: string, options?: ErrorOptions) {
    super(`${path}: ${text}`, options);
  }
}

/** The files are intact, but have no store or app that this program can read. */
export class UnknownData extends ArchiveError {
  constructor(path: string, cause: unknown) {
    const text =
      'this is the data of a reducer, which only its program can read, or of a newer version of ' +
      'rxraft';
    super(path, text, { cause });
  }
}

export type Entry = PositionedEntry<Uint8Array>;

export interface Source {
  readonly kind: 'archive' | 'backup' | 'folder';
  readonly path: string;
  /** An archive has one for each node. They are copies of the same log. */
  readonly logs: readonly KeptLog[];
}

/** The snapshots and the committed entries that one node has kept, each sorted by index. */
export interface KeptLog {
  readonly path: string;
  readonly bases: readonly Base[];
  /** See `ranges.ts`: a week can have 600,000 ranges, so no reader lists them all at once. */
  readonly groups: readonly RangeGroup[];
  /** A copy has overlapping groups if the node has lost its folder, and has begun it again. */
  readonly mayOverlap: boolean;
  /** The end of the ranges, and the time of the last write near it. 0: there is none. */
  readonly lastEntry: LogIndex;
  readonly lastTime: number;
  /** The entries that the node could not keep. */
  readonly gaps: readonly Span[];
}

export interface RangeGroup {
  /** None of its ranges begins earlier. */
  readonly first: LogIndex;
  /** The list may be empty. Rejects with an ArchiveError. */
  list(): Promise<readonly EntryRange[]>;
}

export interface Span {
  readonly first: LogIndex;
  readonly last: LogIndex;
}

/** A snapshot of the state after the entry `index`. */
export interface Base {
  readonly path: string;
  readonly index: LogIndex;
  /** None of its writes is later than this time. Infinity: it is not known. */
  readonly time: number;
  /** Rejects if it is damaged. `pieces` may throw for that, too. */
  open(): Promise<{ cluster: string; position: LogPosition; pieces: Pieces; bytes: number }>;
}

export interface EntryRange extends Span {
  readonly path: string;
  /** Bounds for the times of its writes: 0 and Infinity if they are not known. */
  readonly earliest: number;
  readonly latest: number;
  /** Can be called again. Rejects if it is damaged. `entries` may throw for that, too. */
  open(): Promise<OpenRange>;
}

export interface OpenRange {
  readonly entries: AsyncIterable<Entry> | Iterable<Entry>;
  /** In an archive: the checksum of the file, and that of the file before it. */
  readonly checksum?: string;
  readonly previous?: string | null;
  readonly history?: string;
}

export function basesOf({ logs }: Source): Base[] {
  return logs.flatMap(({ bases }) => bases).sort((a, b) => a.index - b.index);
}

export function lastIndexOf(logs: readonly KeptLog[]): LogIndex {
  return Math.max(...logs.flatMap(({ bases, lastEntry }) => [bases.at(-1)?.index ?? 0, lastEntry]));
}
