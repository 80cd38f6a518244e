/** A run is one subscription of a node's network. Two runs of one id must not work together. */
import { ConfigError } from '../../lib/config.js';
import type { NodeId } from '../../lib/position.js';

/** Not from the option `random`: two runs of one program may have the same seed. */
export function newRunId(): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2));
  return 2 ** 52 + (high >>> 12) * 2 ** 32 + low;
}

/** What the hello of a WebSocket says about the run that dials. */
export interface Run {
  readonly id: number;
  /** By the clock of its machine. */
  readonly startedAt: number;
  readonly ageMs: number;
}

/** Ends the run that must give way. */
export function runsTwice(id: NodeId): ConfigError {
  const text =
    `${id} already runs in another process or page, so this one has ended. To add a node, give ` +
    `it a new id and an empty storage, and change the members. To move ${id}, stop the other ` +
    'one first';
  return new ConfigError('id', text);
}
