/**
 * Gives a reducer the rules of the first release. Its state is not frozen and may change in place,
 * so each use of it takes one step.
 */
import { Fingerprint } from '../codec/fingerprint.js';
import { encodePieces } from '../codec/pieces.js';
import type { Codec } from '../codec/values.js';
import { OutcomeUnknown } from '../errors.js';
import { codecsOf, type ReplicaCodecs } from '../reducer/machine.js';
import { marker } from '../reducer/state/decode-state.js';
import { firstRules, type FirstRules } from '../replica/state/first-rules.js';
import { piecesOfEncodedState } from '../reducer/state/first-snapshot.js';

type Bytes = Uint8Array;

/** Snapshots contain these bytes, so they must not change. */
export const lostResult: Uint8Array = Uint8Array.of(
  marker,
  ...new TextEncoder().encode('rxraft: no result'),
);
export const lostResultText =
  "the command was applied, and its result can't be encoded: return what codecs.results takes";

function isLostResult(bytes: Bytes): boolean {
  return bytes.length === lostResult.length && bytes.every((byte, at) => byte === lostResult[at]);
}

export function firstCodecs<Command, Result>(
  given?: Partial<ReplicaCodecs<Command, Result>>,
): ReplicaCodecs<Command, Result> & { readonly [firstRules]: FirstRules } {
  const codecs = codecsOf(given);
  const results: Codec<Result> = {
    encode: (result) => codecs.results.encode(result),
    decode: (bytes) => {
      if (!isLostResult(bytes)) return codecs.results.decode(bytes);
      throw new OutcomeUnknown(lostResultText);
    },
  };
  return { ...codecs, results, [firstRules]: rulesOf(codecs.states) };
}

/** A state with its own codec is not compared: equal states need not have equal bytes or fields. */
function rulesOf(states: Codec<unknown> | undefined): FirstRules {
  return {
    lostResult,
    encode: (state, options) =>
      captured(() =>
        states
          ? piecesOfEncodedState(new Uint8Array(states.encode(state)))
          : encodePieces(state, options),
      ),
    checksums: (lazy) => (states ? [null] : [...lazy]),
    fingerprint: (state) => {
      if (states) return null;
      const fingerprint = new Fingerprint(state);
      while (fingerprint.advance());
      return fingerprint;
    },
  };
}

/** Makes all pieces now. An error is thrown when they are read, where the callers expect it. */
function captured(encode: () => Iterable<Bytes>): Iterable<Bytes> {
  try {
    return [...encode()];
  } catch (error) {
    return {
      [Symbol.iterator]: () => {
        throw error;
      },
    };
  }
}
