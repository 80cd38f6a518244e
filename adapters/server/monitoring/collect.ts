/** Starts garbage collections that are usually short. Near its limit, V8 may do a full one. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export const isNode = !('bun' in process.versions || 'deno' in process.versions);

let { gc } = globalThis;

/** Collects the young generation, which usually takes about a millisecond. */
export function collectYoung(): void {
  if (!isNode) return;
  if (gc === undefined) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as NodeJS.GCFunction;
    setFlagsFromString('--no-expose-gc');
  }
  gc({ type: 'minor' });
}

/**
 * A large buffer makes V8 start a collection that runs in short steps, while `gc()` would block the
 * event loop. The buffer takes no memory, because its pages are never used.
 */
export function startCollection(): void {
  try {
    Buffer.allocUnsafeSlow(80 << 20);
  } catch {
    // The address space is limited. V8 collects garbage before it throws.
  }
}
