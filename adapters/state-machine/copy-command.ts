import { isRecord } from '../codec/realms.js';

/**
 * Copies the arrays, plain objects, dates and bytes of a command. Other objects stay in the copy as
 * they are, and make `isComplete` false. `structuredClone` would strip their classes, and throws
 * for the proxies of Vue.
 */
export function copyCommand<T>(command: T): { readonly copy: T; readonly isComplete: boolean } {
  let isComplete = true;
  const copies = new Map<object, unknown>();
  const copyOf = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (copies.has(value)) return copies.get(value);
    // A Buffer stays a Buffer, but its own `slice` does not copy.
    if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
    if (value instanceof Date && value.constructor.name === 'Date') return new Date(value);
    if (!Array.isArray(value) && !isRecord(value)) {
      isComplete = false;
      return value;
    }
    const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
    copies.set(value, copy);
    if (Array.isArray(copy)) copy.forEach((item, at) => (copy[at] = copyOf(item)));
    else for (const key of Object.keys(copy)) copy[key] = copyOf(copy[key]);
    return copy;
  };
  try {
    const copy = copyOf(command) as T;
    return { copy, isComplete };
  } catch {
    // A getter has thrown, or the command is too deep. `pack` reports that.
    return { copy: command, isComplete: false };
  }
}
