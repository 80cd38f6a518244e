/** `rxraft/adapters/replica` of the first release. */
import type { RequestListener } from 'node:http';
import type * as current from '../../reducer/replica.js';
import type { NetworkEvent } from '../../network/network.js';
import { hostReplica } from '../../reducer/host.js';
import { continueIfAsked, type OnRequest } from '../../server/http.js';
import { hostOptionsOf } from '../../server/program-options.js';
import { firstCodecs } from '../first-codecs.js';
import { FirstMachine } from '../first-machine.js';
import { firstReplica, replicaNames } from '../first-replica.js';
import { type Codecs, currentLimits, type Limits, renamed, withOldNames } from '../options.js';

export * from '../../reducer/replica.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
} from '../../errors.js';
export {
  type ChangeFault,
  ChangeRefused,
  type Replica,
  type ReplicaStatus,
} from '../first-replica.js';

export interface ReplicaOptions<State, Command, Result> extends current.ReplicaOptions<
  State,
  Command,
  Result
> {
  readonly patienceMs?: number;
  readonly limits?: Limits;
  readonly codecs?: Codecs<State, Command, Result>;
  readonly onNetworkEvent?: (event: NetworkEvent) => void;
}

/**
 * Behaves as in the first release. The state is not frozen, and is encoded in one step. `state$`
 * begins with `initialState`, and `stop()` does not wait for the next leader.
 *
 * `codecs.states` saves any state, also instances of your own classes. Nodes do not compare such a
 * state, and it has no memory budget.
 *
 * Without `certs`, `onRequest` gets all requests from any origin, also `/status` and `/metrics`.
 *
 * @deprecated Use `replica` of `rxraft/replica`.
 */
export function replica<State, Command, Result>(
  options: ReplicaOptions<State, Command, Result>,
): current.Replica<State, Command, Result> {
  const { onNetworkEvent, onWarning = (text) => console.warn(`rxraft: ${text}`) } = options;
  const { onEvent } = hostOptionsOf(options, onWarning);
  const node = withOldNames(replicaNames, () =>
    hostReplica<State, Command, Result>(
      {
        ...renamed(options, { patienceMs: 'timeoutMs' }),
        limits: currentLimits(options.limits),
        codecs: firstCodecs(options.codecs),
        onEvent: (event) => {
          if (event.type === 'network') onNetworkEvent?.(event.event);
          onEvent(event);
        },
      },
      FirstMachine,
      options.onRequest && options.certs === undefined ? sole(options.onRequest) : undefined,
    ),
  );
  return firstReplica(node, options.initialState);
}

/** The program gets all paths, hosts and origins, also `/status` and `/health`. */
function sole(listener: OnRequest): RequestListener {
  return (request, response) => {
    continueIfAsked(request, response);
    Reflect.apply(listener, undefined, [request, response]);
  };
}
