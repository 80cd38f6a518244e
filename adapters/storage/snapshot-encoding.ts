/**
 * Encodes the snapshots of a store. A state that can't be encoded must not fail the write: all
 * nodes reach that state, and reach it again at each start. The log has the same data, so it stays.
 */
import type { StorageAction } from '../../lib/action.js';
import type { StorageInput } from '../../lib/input.js';
import type { LogIndex, LogPosition } from '../../lib/position.js';
import { warnOfUnsavedState } from '../errors.js';

export interface SnapshotEncoding<S, Stored> {
  encode(data: S): Stored;
  /**
   * Does the work of the next `encode` of a large state in short steps. Returns undefined if there
   * is no such work.
   */
  prepare?(data: S): Promise<void> | undefined;
  /** `prepare` for the snapshots of a batch that still need it. Call it before `encode`. */
  prepareAll?(actions: readonly StorageAction<unknown, S>[]): Promise<unknown> | undefined;
  /** Whether the log in the store has this position. */
  isInLog(position: LogPosition): boolean;
}

export class SnapshotEncoder<S, Stored> {
  private skipped: LogIndex | null = null;
  /** Of an unsavable state, since the last snapshot. */
  private hasWarned = false;

  constructor(private readonly encoding: SnapshotEncoding<S, Stored>) {}

  /** Throws for a snapshot that can't be encoded, unless the log has all that it covers. */
  encode<C>(actions: readonly StorageAction<C, S>[]): StorageAction<C, Stored>[] {
    this.skipped = null;
    return actions.map((action) => {
      const { snapshot } = action;
      if (!snapshot) return action as StorageAction<C, never>;
      try {
        const data = this.encoding.encode(snapshot.data);
        this.hasWarned = false;
        return { ...action, snapshot: { ...snapshot, data } };
      } catch (error) {
        if (!this.encoding.isInLog(snapshot.position)) throw error;
        this.skipped ??= snapshot.position.index;
        if (!this.hasWarned) warnOfUnsavedState(error);
        this.hasWarned = true;
        return { ...action, snapshot: null };
      }
    });
  }

  /** The answer to the last batch. */
  report(persisted: StorageInput): StorageInput {
    return this.skipped === null ? persisted : { ...persisted, skippedSnapshot: this.skipped };
  }
}

/** A codec may use its buffer again. Throws for a text, which would become an empty snapshot. */
export function copyOfBytes(encoded: unknown): Uint8Array {
  if (ArrayBuffer.isView(encoded)) {
    return new Uint8Array(encoded.buffer, encoded.byteOffset, encoded.byteLength).slice();
  }
  if (encoded instanceof ArrayBuffer) return new Uint8Array(encoded.slice(0));
  throw new TypeError('encode of the codec snapshots must return a Uint8Array');
}
