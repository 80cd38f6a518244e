/** `rxraft/adapters/bare-replica` of the first release. */
import { ConfigError } from '../../../lib/config.js';
import type { NodeId } from '../../../lib/position.js';
import type * as current from '../../reducer/custom-replica.js';
import { startCustomReplica } from '../../reducer/start-custom.js';
import { clientExtensions } from '../../replica/extensions.js';
import { startPolicyOf } from '../../replica/start/custom-policy.js';
import { firstCodecs } from '../first-codecs.js';
import { FirstMachine } from '../first-machine.js';
import { firstReplica, type Replica, replicaNames } from '../first-replica.js';
import {
  currentConnection,
  type FirstConnection,
  firstRequests,
  type Requests,
} from '../first-requests.js';
import { type Codecs, currentLimits, type Limits, renamed, withOldNames } from '../options.js';

export * from '../custom-replica.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
} from '../../errors.js';
export { type ChangeFault, ChangeRefused, type Replica } from '../first-replica.js';

/** @deprecated Use `CustomReplica`. */
export interface BareReplica<State, Command, Result> extends Replica<State, Command, Result> {
  readonly requests: Requests<Result>;
}

export interface BareReplicaOptions<State, Command, Result> extends Omit<
  current.CustomReplicaOptions<State, Command, Result>,
  'connect'
> {
  readonly patienceMs?: number;
  readonly limits?: Limits;
  readonly codecs?: Codecs<State, Command, Result>;
  /** Carries only the requests of the first release, so these nodes do not compare their states. */
  readonly connect?: (leader: NodeId) => Promise<FirstConnection<Result>>;
}

/** @deprecated Use `customReplica` of `rxraft/replica/custom`. */
export function bareReplica<State, Command, Result>(
  options: BareReplicaOptions<State, Command, Result>,
): current.Replica<State, Command, Result> & { readonly requests: Requests<Result> } {
  const { connect, store } = options;
  for (const name of ['startRules', 'version'] as const) {
    // These need requests that the old `connect` does not carry.
    if (connect && options[name])
      throw new ConfigError(name, 'it needs customReplica of rxraft/replica/custom');
  }
  if (store === undefined) throw new ConfigError('store', 'it is missing');
  const codecs = firstCodecs(options.codecs);
  const node = withOldNames(replicaNames, () =>
    startCustomReplica<State, Command, Result>(
      {
        ...renamed(options, { patienceMs: 'timeoutMs' }),
        limits: currentLimits(options.limits),
        codecs,
        startPolicy: startPolicyOf(options.startRules),
        extensions: clientExtensions,
        // The program can subscribe before the node starts.
        store: Promise.resolve(store),
        connect: connect && (async (id) => currentConnection(await connect(id), codecs.results)),
      },
      FirstMachine,
    ),
  );
  const requests = firstRequests(node.requests, codecs);
  return Object.assign(firstReplica(node, options.initialState), { requests });
}
