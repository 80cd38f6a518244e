/** `rxraft/adapters/replica` of the first release. */
import * as current from '../server/replica.js';
import type { NetworkEvent } from '../network/network.js';
import { hostOptionsOf } from '../server/program-options.js';
import { type Codecs, currentLimits, type Limits, renamed } from './options.js';

export * from '../server/replica.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
  /** @deprecated Use `ChangeRefusalReason`. */
  type ChangeRefusalReason as ChangeFault,
} from '../errors.js';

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

/** @deprecated Use `replica` of `rxraft/replica`. */
export function replica<State, Command, Result>(
  options: ReplicaOptions<State, Command, Result>,
): current.Replica<State, Command, Result> {
  const { onNetworkEvent, onWarning = (text) => console.warn(`rxraft: ${text}`) } = options;
  const { onEvent } = hostOptionsOf(options, onWarning);
  return current.replica({
    ...renamed(options, { patienceMs: 'timeoutMs' }),
    limits: currentLimits(options.limits),
    onEvent: (event) => {
      if (event.type === 'network') onNetworkEvent?.(event.event);
      onEvent(event);
    },
  });
}
