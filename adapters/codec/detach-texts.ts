/**
 * The addon of msgpackr decodes neighbouring texts as slices of one string, and V8 keeps that whole
 * string for each slice. A state with only the id of a command would keep its other texts, too.
 */
import { isNativeAccelerationEnabled } from 'msgpackr';

/** V8 copies shorter texts. */
const minSliceLength = 13;

/** The addon decodes each longer text as a string of its own. */
const maxSliceLength = 255;

/** A text may keep this many other bytes, which saves the work for small values. */
const toleratedBytes = 128;

/** Replaces the texts in a value by copies, in place. `bytes` is its encoded size. */
export function detachTexts(value: unknown, bytes: number): unknown {
  if (!isNativeAccelerationEnabled || bytes <= toleratedBytes) return value;
  return detached(value, Math.min(maxSliceLength + 1, bytes / 2)) ?? value;
}

/** Returns the copy of a text that is shorter than `limit`, and null for any other value. */
function detached(value: unknown, limit: number): string | null {
  if (typeof value === 'string') {
    const isWasteful = value.length >= minSliceLength && value.length < limit;
    // Unlike `+`, `join` allocates a flat string.
    return isWasteful ? [value[0], value.slice(1)].join('') : null;
  }
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return null;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at += 1) {
      const copy = detached(value[at], limit);
      if (copy !== null) value[at] = copy;
    }
    return null;
  }
  const record = value as Record<string, unknown>;
  for (const key in record) {
    if (!Object.prototype.hasOwnProperty.call(record, key)) continue;
    const copy = detached(record[key], limit);
    if (copy !== null) record[key] = copy;
  }
  return null;
}
