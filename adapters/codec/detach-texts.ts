/**
 * The addon of msgpackr decodes neighbouring texts as slices of one string, and V8 keeps that whole
 * string for each slice. A state with only the id of a command would keep its other texts, too.
 */
import { isNativeAccelerationEnabled } from 'msgpackr';

/** V8 copies shorter texts. */
const minSliceLength = 13;

/** A text may keep this many other bytes, which saves the work for small values. */
const toleratedBytes = 128;

/** Replaces the texts in a value by copies, in place. `bytes` is its encoded size. */
export function detachTexts(value: unknown, bytes: number): unknown {
  if (!isNativeAccelerationEnabled || bytes <= toleratedBytes) return value;
  if (typeof value === 'string') {
    const isWasteful = value.length >= minSliceLength && value.length < bytes / 2;
    // Unlike `+`, `join` allocates a flat string.
    return isWasteful ? [value[0], value.slice(1)].join('') : value;
  }
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const items = value as Record<string | number, unknown>;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    items[key] = detachTexts(items[key], bytes);
  }
  return value;
}
