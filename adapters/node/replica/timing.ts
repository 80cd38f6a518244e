/** The timers and the waits of a node that follow from its option `electionTimeoutMs`. */
import type { ElectionTimeout, ElectionTimes } from '../../clock/internal.js';
import {
  defaultElectionTimeoutMs,
  defaultHeartbeatMs,
  electionTimesOf,
  maxDelayMs,
} from '../../clock/internal.js';

export interface Timing {
  readonly electionTimeoutMs: ElectionTimes;
  readonly heartbeatMs: number;
  /** Lengthens a wait that suits the default election timeout in proportion. Never shortens it. */
  readonly scaled: (wait: number) => number;
}

/** A node with a `clock` of its own keeps the default waits. Throws a ConfigError. */
export function timingOf(options: {
  readonly electionTimeoutMs?: ElectionTimeout | undefined;
  readonly clock?: unknown;
}): Timing {
  const electionTimeoutMs = electionTimesOf(options.clock ? undefined : options.electionTimeoutMs);
  const scale = electionTimeoutMs.minimum / defaultElectionTimeoutMs;
  return {
    electionTimeoutMs,
    // Slower heartbeats would let the followers with a shorter timeout depose this leader.
    heartbeatMs: defaultHeartbeatMs * Math.min(scale, 1),
    scaled: (wait) => Math.min(Math.ceil(wait * Math.max(scale, 1)), maxDelayMs),
  };
}
