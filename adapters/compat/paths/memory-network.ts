/** `rxraft/adapters/memory-network` of the first release. */
import * as current from '../../network/memory-network.js';
import type { MonoTypeOperatorFunction } from 'rxjs';
import { renamed } from '../options.js';

export * from '../../network/memory-network.js';
export {
  /** @deprecated Import it from `rxraft/network/memory`. */
  memoryNetwork,
} from '../../network/memory-network.js';

export interface Latency extends current.Latency {
  readonly spreadMs?: number;
}

/** @deprecated Use `latency` of `rxraft/network/memory`. */
export function latency<T>(options: Latency): MonoTypeOperatorFunction<T> {
  return current.latency(renamed(options, { spreadMs: 'jitterMs' }));
}
