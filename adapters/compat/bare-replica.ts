/** `rxraft/adapters/bare-replica` of the first release. */
import * as current from '../replica/custom-replica.js';
import { type Codecs, currentLimits, type Limits, renamed } from './options.js';

export * from '../replica/custom-replica.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
  /** @deprecated Use `ChangeRefusalReason`. */
  type ChangeRefusalReason as ChangeFault,
} from '../errors.js';
export {
  /** @deprecated Use `CustomReplica`. */
  type CustomReplica as BareReplica,
} from '../replica/options.js';

export interface BareReplicaOptions<State, Command, Result> extends current.CustomReplicaOptions<
  State,
  Command,
  Result
> {
  readonly patienceMs?: number;
  readonly limits?: Limits;
  readonly codecs?: Codecs<State, Command, Result>;
}

/** @deprecated Use `customReplica` of `rxraft/replica/custom`. */
export function bareReplica<State, Command, Result>(
  options: BareReplicaOptions<State, Command, Result>,
): current.CustomReplica<State, Command, Result> {
  const limits = currentLimits(options.limits);
  return current.customReplica({ ...renamed(options, { patienceMs: 'timeoutMs' }), limits });
}
