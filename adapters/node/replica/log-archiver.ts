/** The contract between a node and what keeps a copy of its log. */
import type { Observable, SchedulerLike } from 'rxjs';
import type { LogEntries, LogIndex, LogPosition, NodeId, Term } from '../../../lib/index.js';
import type { Pieces } from './machine.js';
import type { ArchiveStatus } from './node-status.js';

/** None of its methods fails, and its promises resolve within a few seconds. */
export interface LogArchiver {
  /** What needs attention. It follows the id of the node. */
  readonly notice: string | undefined;
  status(): ArchiveStatus;
  duty(log: CommittedLog): Observable<never>;
  /** A snapshot is about to shorten the log. */
  catchUp(): Promise<void>;
  /** The node has ended, and its store is about to close. */
  close(): Promise<void>;
}

export interface CommittedLog {
  readonly id: NodeId;
  readonly cluster: string;
  readonly scheduler: SchedulerLike;
  readonly applied$: Observable<LogIndex>;
  /** Null until the log has an identity. */
  readonly history: string | null;
  /** The entries up to this index are committed. */
  readonly index: LogIndex;
  /** The log has the entries after this index. */
  readonly compactedIndex: LogIndex;
  readonly snapshot: {
    readonly position: LogPosition;
    readonly bytes: number;
    readonly pieces: () => Pieces;
  };
  /** False: this node leads, so it has all committed entries (§5.4), and its log ends earlier. */
  mayReach(index: LogIndex): boolean;
  termAt(index: LogIndex): Term | null;
  takeSnapshot(): Promise<unknown>;
  /** The first few entries between two indexes. Null: a snapshot has replaced them. */
  read(after: LogIndex, upTo: LogIndex): Promise<LogEntries<Uint8Array> | null>;
}
