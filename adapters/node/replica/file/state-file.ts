/**
 * The contract for a machine that keeps its state in a file. The file is a cache: log and snapshot
 * can always replace it. A checkpoint is what the node needs to continue from the file.
 *
 * The node stores the changed pages together with the checkpoint, which has the applied position
 * and the sessions. At a start, it accepts the file only if the log has that position and the same
 * history (checkpoint.ts). Otherwise it rebuilds the file (rebuild.ts).
 */
import type { Observable } from 'rxjs';
import { NotApplied } from '../../../errors.js';
import { StoreError } from '../../../storage/index.js';
import type { Loader } from '../state/loader.js';

export interface StateFile extends Loader {
  /** Resolves with the checkpoint, or with why there is none. Rejects with a StoreError. */
  open(): Promise<readonly Uint8Array[] | string>;
  /** Begins a new file with the initial state. `Machine.restore` begins one, too. */
  clear(): Promise<void>;
  /** Hides the state and closes the file, which a snapshot is about to replace. */
  abandon(): Promise<void>;
  /** Stores the state as it is now and its checkpoint, both or none. A failure goes to `fault$`. */
  commit(checkpoint: Iterable<Uint8Array>): Promise<void>;
  /**
   * If the file `isFull`, begins a commit, and waits for the one before. Only a new file may go
   * without a checkpoint. Rejects with a FileFault.
   */
  makeRoom(checkpoint?: Iterable<Uint8Array>): Promise<void>;
  /** Resolves when all commits so far have ended. */
  settled(): Promise<void>;
  /** A commit would write more than its checkpoint. */
  readonly isChanged: boolean;
  /** What a commit would write beside its checkpoint. Default 0. */
  readonly changedBytes?: number;
  /** The changes in memory have reached their limit. */
  readonly isFull: boolean;
  /** Recent reads have waited for the disk. */
  readonly isSlow: boolean;
  /** Loads what a command will read, in short steps. */
  readAhead(command: Uint8Array): Iterable<unknown>;
  /** A short step of the background work that `resume` has left. False: there was none. */
  work(): boolean;
  /** Emits the error of a read or a write, at once. The state is hidden from then on. */
  readonly fault$: Observable<unknown>;
  close(): Promise<void>;
}

/** Any read of a state in a file may throw this. */
export class FileFault extends NotApplied {
  constructor() {
    super('this node is replacing its file of records: try again, or ask another node');
  }
}

/** What is wrong with a file that a new one can replace. Throws any other error. */
export function damageOf(error: unknown): string {
  if (!(error instanceof StoreError) || error.reason !== 'damaged') throw error;
  return `is damaged (${error.message})`;
}

export function rebuildWarning(id: string, reason: string): string {
  return `${id} rebuilds its records from snapshot and log, because their file ${reason}`;
}
