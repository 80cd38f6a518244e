/**
 * A replica on a store, a network and a clock of your own. It runs in browsers and in tests as
 * well.
 * `replica` brings a disk and a port, for Node.
 */
import { ConfigError } from '../../../lib/index.js';
import { warnOfPromise } from '../../clock/internal.js';
import { clientExtensions } from '../replica/extensions.js';
import type { Returning } from '../../state-machine/internal.js';
import { checkActivation } from './activation-check.js';
import { reducerMachine } from './machine.js';
import type { CustomReplica, CustomReplicaOptions } from './options.js';
import { startCustomReplica } from './start-custom.js';
import { withInlineSnapshot } from './state/first-snapshot.js';
import { ReplicaStreams } from './streams.js';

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
export type { CustomReplica, CustomReplicaOptions, Replica } from './options.js';
export type { Action } from '../../../lib/index.js';
export type { AppliedEvent } from '../../state-machine/internal.js';
export type { ReplicaBackup } from '../replica/operations.js';
export { fromRedux } from './from-redux.js';
export type { PreviousReducer, VersionedReducer } from './state/versions.js';

/**
 * Starts a node of a reducer on the storage and the network that you give it, so it also runs in
 * browsers and tests. Throws a ConfigError for invalid options. A later error ends `state$`,
 * `status$` and `stop()`.
 *
 * @example
 * ```ts
 * import { memoryNetwork } from 'rxraft/network/memory';
 * import { customReplica } from 'rxraft/replica/custom';
 * import { memoryStore } from 'rxraft/storage/memory';
 *
 * const node = customReplica({
 *   id: 'a',
 *   initialVoters: ['a'],
 *   reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
 *   initialState: 40,
 *   network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
 *   store: memoryStore<Uint8Array, Uint8Array>(),
 * });
 * console.log(await node.dispatch(2)); // 42
 * await node.stop();
 * ```
 */
export function customReplica<
  State,
  Command,
  Result,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: CustomReplicaOptions<State, Command, Result | Returned['result']> &
    Returning<State, Command, Returned>,
): CustomReplica<State, Command, Result | Returned['result']> {
  if (options.streams !== undefined && !('accepted$' in Object(options.streams))) {
    throw new ConfigError('streams', "it must be network.streams of one of rxraft's networks");
  }
  const duties = checkActivation(options);
  for (const name of ['initialVoters', 'store', 'network'] as const) {
    if (options[name] === undefined) throw new ConfigError(name, 'it is missing');
  }
  const { store } = options;
  if (!('storage' in Object(store) || 'then' in Object(store))) {
    throw new ConfigError(
      'store',
      'it must be a whole store such as memoryStore(), or its promise',
    );
  }
  warnOfPromise(store, 'the option store', 'pass a memoryStore()');
  const machine = reducerMachine<State, Command, Result | Returned['result']>(options);
  const streams = new ReplicaStreams(machine);
  const all = { ...options, extensions: clientExtensions, duties, convert: withInlineSnapshot };
  const started = startCustomReplica(all, machine);
  return Object.assign(streams.createReplica(started), { requests: started.node });
}
