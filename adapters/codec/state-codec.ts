/**
 * As the codec of snapshots, `valueCodec()` takes each state that `replica()` takes. Plain values
 * keep their bytes. Other states, such as those with a Map, are one of the `heads` and the
 * list of their pieces. So are the large ones that `large-state.ts` encodes.
 */
import { joinBytes, noImmutable } from './containers.js';
import type { ImmutableCollection } from './immutable.js';
import { findImmutable } from './immutable.js';
import { trusted } from './isolation.js';
import { DecodeError, packTemporary, unpackList } from './message-pack.js';
import { checkedCodec } from './own-codec.js';
import type { PiecesOptions } from './pieces.js';
import { encodePieces, PiecesDecoder } from './pieces.js';
import { isObject } from './realms.js';
import { aBuffer, validateForSnapshot } from './restorable.js';
import type { SealedState } from './sealed-state.js';
import {
  isSealed,
  loadableStates,
  offerSeal,
  savedData,
  sealedIfOffered,
  sealsWith,
} from './sealed-state.js';
import type { Codec } from './values.js';
import { isRefusal, optionsOfValueCodec, refusal } from './values.js';

/** MessagePack never uses this byte. */
const marker = 0xc1;

export const heads = {
  open: [marker, 0],
  sealed: [marker, 1],
  /** An older node would give a sealed state to the user's `load`. It can't decode this one. */
  saved: [marker, 0, marker],
};

/** Null for a plain value. */
export function headOf(bytes: Uint8Array): readonly number[] | null {
  if (bytes[0] !== marker) return null;
  return bytes[1] !== 0 ? heads.sealed : bytes[2] === marker ? heads.saved : heads.open;
}

/**
 * Lets a `valueCodec` take each state that `replica()` takes, within its limits. Returns any other
 * codec as it is. Use it for the snapshots in a store or a network of your own: those of rxraft
 * already do. A state with collections of `immutable` stays encoded until `stateMachine` loads it.
 *
 * It also encodes the state of a running `stateMachine`, as a backup for `seedStore`. Give it the
 * whole state, not a copy or an object around it. If the state machine has a `save` of your own,
 * encode what that returns: plain data, or the `snapshot.data` of a `persist` action.
 *
 * @example
 * ```ts
 * import { stateCodec, valueCodec } from 'rxraft/codec';
 *
 * const states = stateCodec(valueCodec<Set<string>>());
 * console.log(states.decode(states.encode(new Set(['ann']))).size); // 1
 * ```
 */
export function stateCodec<S>(codec: Codec<S>): Codec<S> {
  if (optionsOfValueCodec(codec) === undefined) return codec;
  const states = snapshotCodec(codec);
  const encode = (data: S): Uint8Array => {
    try {
      return states.encode(data);
    } catch (error) {
      if (!isRefusal(error) || !(error as Error).message.includes(noImmutable)) throw error;
      const immutable = loadableStates.get(data as object)?.() ? findImmutable(data) : null;
      if (immutable !== null) return states.encode(seal(data, immutable) as S);
      throw refusal(
        `${noImmutable}. If it has one, encode the state of a stateMachine itself, not a copy or ` +
          'an object around it. With a save of your own, encode what that returns as plain data, ' +
          'or the snapshot.data of a persist action. For a replica, call its backup()',
      );
    }
  };
  return trusted({ ...states, encode });
}

/**
 * `stateCodec` for snapshots only. A page with a room does not need the part for backups. With any
 * codec, `encode` throws a TypeError for data that `decode` would not give back.
 */
export function snapshotCodec<S>(codec: Codec<S>): Codec<S> {
  const options = optionsOfValueCodec(codec);
  if (options === undefined) return checkedCodec(codec);
  const { bytes: limit = Infinity } = options;
  const tooLarge = `the value is larger than ${limit} bytes`;
  const encodeAny = (data: S): Uint8Array => {
    if (isSealed(data)) return data.$sealedState;
    try {
      const bytes = codec.encode(data);
      if (isKept(data, takesBuffers(data))) return bytes;
    } catch {
      // The pieces take more, and name the place of what they refuse.
    }
    const sealed = sealedIfOffered(data);
    return isSealed(sealed) ? sealed.$sealedState : encodeState(data, options, heads.open);
  };
  return trusted({
    encode: (data) => {
      const bytes = encodeAny(data);
      if (bytes.length > limit) throw new TypeError(tooLarge);
      return bytes;
    },
    decode: (bytes) => {
      if (bytes[0] !== marker) return codec.decode(bytes);
      if (bytes.length > limit) throw new DecodeError(tooLarge);
      const isOpen = headOf(bytes) === heads.open;
      return (isOpen ? decodeState(bytes, options) : { $sealedState: new Uint8Array(bytes) }) as S;
    },
  });
}

/** Throws a TypeError. */
export function seal(state: unknown, immutable: ImmutableCollection): SealedState {
  return { $sealedState: encodeState(state, { immutable }, heads.sealed) };
}

/** `seal` for what the user's `save` has returned. */
export function sealSaved(data: unknown, immutable: ImmutableCollection): SealedState {
  return { $sealedState: encodeState(data, { immutable }, heads.saved) };
}

/** Throws a DecodeError. */
export function unseal(sealed: SealedState, immutable: ImmutableCollection | null): unknown {
  return decodeState(sealed.$sealedState, { immutable });
}

/** Returns the data. A copy that is opened from its seal gets the same offer. */
export function offerSealOf<T>(data: T, immutable: ImmutableCollection | null, sealOf: SealOf): T {
  if (immutable === null || typeof data !== 'object' || data === null) return data;
  if (sealOf === seal) sealsWith.set(data, immutable);
  offerSeal(
    data,
    () => sealOf(data, immutable),
    (sealed) => offerSealOf(unseal(sealed, immutable), immutable, sealOf),
  );
  return data;
}

export type SealOf = (data: unknown, immutable: ImmutableCollection) => SealedState | undefined;

/** The user's own `load` expects a Uint8Array for a Buffer. */
export function takesBuffers(data: unknown): boolean {
  return ArrayBuffer.isView(data) || savedData.has(data as object);
}

/** Whether a value that `valueCodec` has taken comes back as it is. */
function isKept(value: unknown, isBufferKept: boolean): boolean {
  if (!isObject(value)) return !Object.is(value, -0);
  const fault = validateForSnapshot(value);
  if (fault !== null) return isBufferKept && fault === aBuffer;
  if (ArrayBuffer.isView(value)) return true;
  const items: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  return items.every((item) => isKept(item, isBufferKept));
}

function encodeState(state: unknown, options: PiecesOptions, head: readonly number[]): Uint8Array {
  const converts = takesBuffers(state) ? 'buffers' : 'none';
  const pieces = [...encodePieces(state, { ...options, converts })];
  return joinBytes([new Uint8Array(head), packTemporary(pieces)]);
}

function decodeState(bytes: Uint8Array, options: PiecesOptions): unknown {
  const decoder = new PiecesDecoder(options, false);
  for (const piece of unpackList(bytes.subarray(headOf(bytes)?.length), { depth: 1 })) {
    if (!(piece instanceof Uint8Array)) throw new DecodeError('expected bytes');
    decoder.add(piece);
  }
  return decoder.end();
}
