/**
 * The parts that only some nodes need. The code that starts a node passes them in, and the node
 * imports only their types. So the bundle of a page has only the parts that the page runs.
 *
 * Without extensions, a node has only what a member of a room needs.
 * `marble-tests/bundles.slow.test.ts` checks that a page has no code of an extension.
 */
import type { Priority } from '../../../lib/config.js';
import type { NodeId } from '../../../lib/position.js';
import type { Addresses } from './duties/address-book.js';
import { Administration } from './duties/administration.js';
import type { nameHistory } from './duties/history-naming.js';
import type { MemberLimits } from './duties/member-limits.js';
import { HealthTracker, maxLagHeartbeats } from './health.js';
import type { LargeData } from './large-data.js';
import { unloader } from './operators/unloading.js';
import { RecentCommands } from './recent-commands.js';
import { guardReplacedStores } from './start/replaced-stores.js';
import type { archiveDuty } from './state/committed-log.js';
import { rescueState } from './state/rescue.js';
import { answersTo } from './watch.js';

const watches = { RecentCommands, answersTo };

function healthOf(
  id: NodeId,
  priority: Priority,
  scaled: (count: number) => number,
): HealthTracker {
  return new HealthTracker(id, priority, scaled(maxLagHeartbeats));
}

export interface Extensions {
  /** Adds `health` to the status, which only `Administration` and operators read. */
  readonly healthOf?: typeof healthOf;
  /** Changes the members and the leader on request. A room has `steering` instead. */
  readonly Administration?: typeof Administration;
  /** For a node without a port that has `Administration`. A room gives each store a new id. */
  readonly guardReplacedStores?: typeof guardReplacedStores;
  /** Answers `watch`, `subscribe` and `backup`, and keeps the last commands for them. */
  readonly watches?: typeof watches;
  /** Keeps old entries out of memory, if the store has a `reader`. The log of a room is short. */
  readonly unloader?: typeof unloader;
  /** For a network that reads from the store. That of a room sends only what is in memory. */
  readonly rescueState?: typeof rescueState;
  /** A machine with a `file`, a `loader` or ranks needs it, and `unloader` too. */
  readonly largeData?: LargeData;
  /** Default: the node knows only the addresses in its applied log. */
  readonly addresses?: Addresses;
  /** For a machine with a `capacity`. */
  readonly MemberLimits?: typeof MemberLimits;
  /** Only for a node with a port. The log of any other has only what its program proposes. */
  readonly nameHistory?: typeof nameHistory;
  /** How this node gets the state of the others. Default: on an empty store. */
  readonly resyncAdvice?: string;
  /** The option `archiver` needs it. */
  readonly archiveDuty?: typeof archiveDuty;
}

/** What each node except a member of a room offers to clients and operators. */
export const clientExtensions: Extensions = {
  Administration,
  guardReplacedStores,
  watches,
  unloader,
  rescueState,
  healthOf,
};
