/** Lets a store reach the `stateMachine` of its node, whatever operators are around either. */
import { shared } from '../shared.js';
import type { Codec } from './values.js';
import type { ReplayMarkStore } from './replay-marks.js';

export interface ForStateMachine {
  readonly marks: ReplayMarkStore;
  /** The codec of the store's entries. */
  readonly commands?: Codec<unknown>;
  /**
   * Encodes a large state before the core gets it as a snapshot, so that the writes of the log need
   * not wait for that. It writes nothing, because an operator before the store may encrypt the
   * snapshot. Returns undefined if the store has nothing to encode ahead.
   */
  readonly prepareSnapshot?: (data: unknown) => Promise<void> | undefined;
}

/** The stores whose `recovered` a running node has got, by the number in its `logReported`. */
export const storesInUse = /* @__PURE__ */ shared(
  'storesInUse',
  new Map<number | null, ForStateMachine>(),
);
