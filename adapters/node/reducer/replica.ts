/** A replicated reducer on Node, with a disk and a port. */
import type { Returning } from '../../state-machine/internal.js';
import type { ReplicaOptions } from './host.js';
import { hostReplica } from './host.js';
import type { Replica } from './options.js';

export { ConfigError } from '../../../lib/index.js';
export {
  ChangeRefused,
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ReplayDiffers,
  RequestError,
  StateDiffers,
  StateFull,
  ReducerVersionError,
} from '../../errors.js';
export type { ChangeRefusalReason, Outcome } from '../../errors.js';
export type { ReplicaStatus } from '../replica/status.js';
export type { ReadOptions } from '../replica/options.js';
export type { DispatchOptions, Replica } from './options.js';
export type { ClientRequest, ReplicaOptions } from './host.js';
export type { Action } from '../../../lib/index.js';
export type { AppliedEvent, CommandPosition, Reducer } from '../../state-machine/internal.js';
export type { Select } from './select.js';
export type { ReplicaBackup } from '../replica/operations.js';
export { fromRedux } from './from-redux.js';
export type { PreviousReducer, VersionedReducer } from './state/versions.js';
export { StoreError } from '../../storage/index.js';
export type { StoreFault } from '../../storage/index.js';
export type { HostEvent } from '../server/events.js';
export { ListenError } from '../server/listen.js';
export type { Meter } from '../server/monitoring/open-telemetry.js';
export type { AccessRole, Identity } from '../rpc/identity.js';

/**
 * Starts a node. A new cluster begins when all its nodes have been started. From then on it works
 * while a majority runs.
 *
 * The commands `rxraft status`, `add`, `remove` and `snapshot` work with the node. Its address
 * serves the dashboard.
 *
 * Start the node outside of any request to your server: the reducer and the subscribers run in the
 * async context of the start, and don't see the `AsyncLocalStorage` of a later request.
 *
 * Throws a ConfigError for invalid options. `stop()` rejects and the streams end with a ListenError
 * if the address is in use, and with a StoreError if the folder is damaged or belongs to another
 * node. `started`, `dispatch` and `read` reject with the same reason, and `onWarning` gets it.
 *
 * @example
 * ```ts
 * import { replica } from 'rxraft/replica';
 *
 * // Run this in three processes, with the arguments a, b and c.
 * const id = process.argv[2] ?? 'a';
 * const nodes = { a: '127.0.0.1:7001', b: '127.0.0.1:7002', c: '127.0.0.1:7003' };
 * const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
 *
 * const node = replica({ id, nodes, folder: `./data/${id}`, reducer, initialState: 0 });
 * node.state$.subscribe({ next: console.log, error: console.error });
 * await node.dispatch(2);
 * ```
 */
export function replica<
  State,
  Command,
  Result,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: ReplicaOptions<State, Command, Result | Returned['result']> &
    Returning<State, Command, Returned>,
): Replica<State, Command, Result | Returned['result']> {
  return hostReplica<State, Command, Result | Returned['result']>(options);
}
