/**
 * Copies the top of a frozen state, so that a check can see a change in place that throws nothing:
 * one of bytes, or one outside of strict mode.
 */
import { isOrderedImmutable } from '../../codec/immutable.js';
import { isDate, isMap, isRecord, isSet } from '../../codec/realms.js';

const maxValues = 2000;
const maxBytes = 16 << 20;

/** Listing the keys of these objects again would be slow. */
const large = new WeakSet();

/** Null: the state has a part that a further run of the reducer could change unnoticed. */
export function thaw<State>(state: State): { readonly state: State } | null {
  const root = { state };
  const rest: object[] = [root];
  let [values, bytes] = [maxValues, maxBytes];
  for (const parent of rest as Record<string, unknown>[]) {
    for (const [key, value] of Object.entries(parent)) {
      if (typeof value !== 'object' || value === null || large.has(value)) continue;
      if (value instanceof Uint8Array) {
        if ((bytes -= value.length) < 0) return null;
        parent[key] = Uint8Array.prototype.slice.call(value);
      } else if (Array.isArray(value) || isRecord(value)) {
        const { length } = Array.isArray(value) ? value : Object.keys(value);
        if (length > maxValues) large.add(value);
        if (length > values) continue;
        values -= length;
        rest.push((parent[key] = Array.isArray(value) ? [...(value as unknown[])] : { ...value }));
      } else if (!isMap(value) && !isSet(value) && !isDate(value) && !isOrderedImmutable(value)) {
        return null;
      }
    }
  }
  return root;
}
