/** MessagePack frames, mutated as values and as bytes. */
import { Packr } from 'msgpackr';
import type { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { mutateBytes, mutateValue } from './mutate.js';

const packr = new Packr({ useRecords: false, useBigIntExtension: true, structuredClone: false });

export function pack(value: unknown): Uint8Array {
  return Uint8Array.from(packr.pack(value));
}

/** Mutates and packs one of the values. About every third frame is then mutated as bytes. */
export function packMutated(random: Random, seeds: readonly unknown[]): Uint8Array {
  const seed = random.pick(seeds);
  const value = random.chance(0.8) ? mutateValue(random, seed) : seed;
  const bytes = packOr(value, seed);
  return random.chance(0.35) ? mutateBytes(random, bytes) : bytes;
}

function packOr(value: unknown, otherwise: unknown): Uint8Array {
  try {
    return pack(value);
  } catch {
    // Some mutated values can't be packed, such as an invalid date.
    return pack(otherwise);
  }
}
