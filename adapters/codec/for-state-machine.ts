/** Lets a store reach the `stateMachine` of its node, whatever operators are around either. */
import type { Recovered } from '../../lib/config.js';
import type { Codec } from './values.js';
import type { ReplayMarkStore } from './replay-marks.js';

export interface ForStateMachine {
  readonly marks: ReplayMarkStore;
  /** The codec of the store's entries. */
  readonly commands?: Codec<unknown>;
  /**
   * Writes a large state before the core gets it as a snapshot, so that the writes of the log need
   * not wait for it. Returns undefined if the store has nothing to write ahead.
   */
  readonly prepareSnapshot?: (data: unknown) => Promise<void> | undefined;
}

/** `raft` gets the offer with `recovered`, and passes it on. It is not enumerable. */
export function offerToStateMachine({ entries }: Recovered, value: ForStateMachine): void {
  if (entries !== null) Object.defineProperty(entries, 'forStateMachine', { value });
}
