/** What all parts of a run share. */
import type { Decisions } from './faults.js';
import type { History } from './history.js';
import type { InvariantChecker } from '../invariants/checker.js';
import type { VirtualTime } from './node-time.js';
import type { Profile } from './profile.js';

export interface World {
  readonly seed: number;
  readonly profile: Profile;
  readonly time: VirtualTime;
  readonly history: History;
  readonly decisions: Decisions;
  readonly checker: InvariantChecker;
  /** Reports a broken invariant. The first one ends the run. */
  readonly fail: (rule: string) => void;
}

/** Independent random streams: see `Random.of`. */
export const randomStreams = {
  profile: 1,
  event: 2,
  message: 3,
  node: 4,
  client: 5,
  recovery: 7,
  farTerm: 8,
  lostDisk: 9,
  lostData: 10,
} as const;
