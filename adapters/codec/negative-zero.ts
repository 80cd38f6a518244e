import { packTemporary } from './message-pack.js';
import { isObject, isRecord } from './realms.js';

/**
 * Packs a plain value with -0 as a float, where msgpackr writes the integer 0. It packs the two
 * floats next to -0 instead: their last bytes are the only ones that differ.
 */
export function packWithNegativeZeros(value: unknown): Uint8Array {
  const bytes = new Uint8Array(packTemporary(replaced(value, -Number.MIN_VALUE)));
  const other = packTemporary(replaced(value, -2 * Number.MIN_VALUE));
  return bytes.map((byte, at) => (byte === 1 && other[at] === 2 ? 0 : byte));
}

function replaced(value: unknown, float: number): unknown {
  if (!isObject(value)) return Object.is(value, -0) ? float : value;
  if (Array.isArray(value)) return value.map((item) => replaced(item, float));
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.keys(value).map((key) => [key, replaced(value[key], float)]));
}
