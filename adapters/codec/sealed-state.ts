/**
 * Decoding a collection of `immutable` needs another one of the program, and a store opens before
 * the program names one. So such a state is stored and sent sealed, and the state machine opens it.
 */
import { shared } from '../shared.js';

/** Plain data, so that each store and network can hold it. */
export interface SealedState {
  readonly $sealedState: Uint8Array;
}

const seals = /* @__PURE__ */ shared('seals', new WeakMap<object, () => SealedState>());

/** The data itself stays as it is, because a codec or an adapter of the user may expect that. */
export function offerSeal(data: object, seal: () => SealedState): void {
  seals.set(data, seal);
}

/** Returns the sealed form of a snapshot's data if it has one, and else the data. */
export function sealedIfOffered<S>(data: S): S {
  return (seals.get(data as object)?.() as S | undefined) ?? data;
}

export function isSealed(data: unknown): data is SealedState {
  return ArrayBuffer.isView((data as Partial<SealedState> | null)?.$sealedState);
}
