/** In the first release, a command was applied even if its result could not be encoded. */
import type { Codec } from '../codec/values.js';
import { OutcomeUnknown } from '../errors.js';
import type { ReplicaCodecs } from '../reducer/codecs.js';
import { codecsOf } from '../reducer/codecs.js';
import { marker } from '../reducer/state/decode-state.js';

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
): ReplicaCodecs<Command, Result> {
  const codecs = codecsOf(given);
  const results: Codec<Result> = {
    encode: (result) => codecs.results.encode(result),
    decode: (bytes) => {
      if (!isLostResult(bytes)) return codecs.results.decode(bytes);
      throw new OutcomeUnknown(lostResultText);
    },
  };
  return { ...codecs, results };
}
