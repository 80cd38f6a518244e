import { StoreError } from './store.js';

/** Converts an error of IndexedDB or of a Web Lock. */
export function errorOf(where: string, cause: unknown): StoreError {
  if (cause instanceof StoreError) return cause;
  const { name, message } =
    cause instanceof Error || cause instanceof DOMException
      ? cause
      : { name: '', message: String(cause) };
  const text = `${name} ${message}`.trim();
  if (name === 'VersionError') {
    const newer = `a newer version of rxraft wrote it: use that version (${text})`;
    return new StoreError('version', where, newer, { cause });
  }
  const what =
    name === 'QuotaExceededError'
      ? 'no space left for this origin: make room'
      : 'a read or a write failed: check the browser';
  return new StoreError('failed', where, `${what}, and start the node again (${text})`, { cause });
}
