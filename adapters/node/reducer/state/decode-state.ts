/** Decodes the state of a reducer from the pieces of a snapshot. */
import { freeze, freezeUntried, joinBytes, PiecesDecoder } from '../../../codec/internal.js';
import type { PiecesOptions } from '../../../codec/internal.js';
import type { Codec } from '../../../codec/index.js';
import { DecodeError, valueCodec } from '../../../codec/index.js';

type Bytes = Uint8Array;

/** Precedes a state of the first release. MessagePack never uses this byte. */
export const marker = 0xc1;

export type StateDecoder = Pick<PiecesDecoder<unknown>, 'add' | 'end'>;

/** The default of `codecs.states`. */
export function plainStates(): Codec<unknown> {
  return valueCodec({ bytes: 1 << 30, depth: 512 });
}

/** Like a `PiecesDecoder`, but also for a state that `states` has encoded. */
export function stateDecoder(options: PiecesOptions, states = plainStates()): StateDecoder {
  const decoder = new PiecesDecoder(options);
  let encoded: Bytes[] | null = null;
  return {
    add(piece) {
      if (encoded !== null) encoded.push(new Uint8Array(piece));
      else if (piece.length === 1 && piece[0] === marker) encoded = [];
      else decoder.add(piece);
    },
    end() {
      if (encoded === null) return decoder.end();
      try {
        const state = states.decode(joinBytes(encoded));
        return freeze(freezeUntried(state));
      } catch (cause) {
        const text =
          "the state of release 0.1 can't be loaded: give the codecs.states that wrote it";
        throw new DecodeError(`${text} (${String(cause)})`, { cause });
      }
    },
  };
}

export async function decodeState(
  pieces: AsyncIterable<Bytes> | Iterable<Bytes>,
  ...how: Parameters<typeof stateDecoder>
): Promise<unknown> {
  const decoder = stateDecoder(...how);
  for await (const piece of pieces) decoder.add(piece);
  return decoder.end();
}
