/** What a node gets from its door. These parts exist before the store is open. */
import type { Observable } from 'rxjs';
import type { Adapters } from '../../../lib/index.js';
import type { NodeTime } from '../../clock/internal.js';
import type { Addresses } from './duties/address-book.js';
import type { NodeOptions } from './options.js';
import type { Connect } from './peers.js';
import type { RecentCommands } from './recent-commands.js';
import type { ReplicatedState } from './state/replicated-state.js';
import type { StatusTracker } from './status.js';
import type { Timing } from './timing.js';

/** `handOver`: a leader first passes on its role. `halt`: the loop ends at once. */
export type StopMode = 'handOver' | 'halt';

export interface NodeParts extends NodeTime {
  readonly options: NodeOptions;
  readonly clock: Adapters['clock'];
  readonly timing: Timing;
  readonly tracker: StatusTracker;
  readonly replicated: ReplicatedState;
  /** Undefined: the node answers no watches. */
  readonly recent: RecentCommands | undefined;
  readonly addresses: Addresses;
  readonly connect: Connect;
  /** Emits when a follower waits for the newest commit index. */
  readonly commitAwaited$: Observable<void>;
  /** Replays the last request to stop. */
  readonly stop$: Observable<StopMode>;
}
