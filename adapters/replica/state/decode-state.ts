/** Decodes the state of a reducer from the pieces of a snapshot. */
import { joinBytes } from '../../codec/containers.js';
import { freezeState } from '../../codec/freeze.js';
import type { PiecesOptions } from '../../codec/pieces.js';
import { PiecesDecoder } from '../../codec/pieces.js';
import type { Codec } from '../../codec/values.js';
import { DecodeError, valueCodec } from '../../codec/values.js';

type Bytes = Uint8Array;

/** Precedes a state of the first release. MessagePack never uses this byte. */
export const marker = 0xc1;

/** Like `decodePieces`, but also for a state that `states` has encoded in the first release. */
export async function decodeState(
  pieces: AsyncIterable<Bytes> | Iterable<Bytes>,
  options: PiecesOptions,
  states: Pick<Codec<unknown>, 'decode'> = valueCodec({ bytes: 1 << 30, depth: 512 }),
): Promise<unknown> {
  const decoder = new PiecesDecoder(options);
  let encoded: Bytes[] | null = null;
  for await (const piece of pieces) {
    if (encoded !== null) encoded.push(new Uint8Array(piece));
    else if (piece.length === 1 && piece[0] === marker) encoded = [];
    else decoder.add(piece);
  }
  if (encoded === null) return decoder.end();
  try {
    return freezeState(states.decode(joinBytes(encoded)));
  } catch (cause) {
    const text =
      "the state of release 47d1d0d can't be loaded: give the codecs.states that wrote it";
    throw new DecodeError(`${text} (${String(cause)})`, { cause });
  }
}
