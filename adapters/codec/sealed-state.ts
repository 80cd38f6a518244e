/**
 * Decoding a collection of `immutable` needs another one of the program, and a store opens before
 * the program names one. So such a state is stored and sent sealed, and the state machine opens it.
 */
import { shared } from '../shared.js';
import type { ImmutableCollection } from './immutable.js';

/** Plain data, so that each store and network can hold it. */
export interface SealedState {
  readonly $sealedState: Uint8Array;
}

const seals = /* @__PURE__ */ shared('seals', new WeakMap<object, () => SealedState | undefined>());

/**
 * The states of each `stateMachine` with the default `load`, for backups. The function tells
 * whether that state machine can open a sealed state. It may search all of `initialState`.
 */
export const loadableStates = /* @__PURE__ */ shared(
  'loadableStates',
  new WeakMap<object, () => boolean>(),
);

/** The data of snapshots that the user's own `save` has made, or the user's own `load` gets. */
export const savedData = /* @__PURE__ */ shared('savedData', new WeakSet());

/** The states that are sealed as they are, each with the collection that can open it. */
export const sealsWith = /* @__PURE__ */ shared(
  'sealsWith',
  new WeakMap<object, ImmutableCollection>(),
);

/** The data of snapshots that were decoded in steps. `stateMachine` also loads it in steps. */
export const largeStates = /* @__PURE__ */ shared('largeStates', new WeakSet());

type Open = (sealed: SealedState) => unknown;

const openers = /* @__PURE__ */ shared('sealOpeners', new WeakMap<object, Open>());

/** The data itself stays as it is, because a codec or an adapter of the user may expect that. */
export function offerSeal(data: object, seal: () => SealedState | undefined, open: Open): void {
  seals.set(data, seal);
  openers.set(data, open);
}

/** Returns the sealed form of a snapshot's data if it has one, and else the data. */
export function sealedIfOffered<S>(data: S): S {
  return (seals.get(data as object)?.() as S | undefined) ?? data;
}

/** A copy by way of the seal, for a store whose codec expects the collections. Null without one. */
export function copyIfOffered<S>(data: S): S | null {
  const sealed = seals.get(data as object)?.();
  return sealed === undefined ? null : ((openers.get(data as object)?.(sealed) ?? sealed) as S);
}

export function isSealed(data: unknown): data is SealedState {
  return ArrayBuffer.isView((data as Partial<SealedState> | null)?.$sealedState);
}
