/**
 * A replica on a store, a network and a clock of your own. It runs in browsers and in tests as
 * well.
 * `replica` brings a disk and a port, for Node.
 */
import { clientExtensions } from '../replica/extensions.js';
import { startPolicyOf } from '../replica/start/custom-policy.js';
import type { Returning } from '../state-machine/options.js';
import type { CustomReplica, CustomReplicaOptions } from './options.js';
import { startCustomReplica } from './start-custom.js';

export { ConfigError } from '../../lib/config.js';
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
} from '../errors.js';
export type { ChangeRefusalReason, Outcome } from '../errors.js';
export type { CustomReplica, CustomReplicaOptions, Replica } from './options.js';
export { fromRedux } from './from-redux.js';
export type { PreviousReducer, VersionedReducer } from './state/versions.js';

/**
 * Starts a node. Throws a ConfigError for invalid options; a later error ends `state$`, `status$`
 * and `stop()`.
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
  const startPolicy = startPolicyOf(options.startRules);
  return startCustomReplica<State, Command, Result | Returned['result']>({
    ...options,
    startPolicy,
    extensions: clientExtensions,
  });
}
