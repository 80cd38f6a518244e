/** `rxraft/adapters/machine` of the first release. */
import * as current from '../../state-machine/state-machine.js';
import { currentLimits, limitNames, type Limits, withOldNames } from '../options.js';

export type * from '../first-types.js';
export * from '../../state-machine/state-machine.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
} from '../../errors.js';
export {
  /** @deprecated Use `StateMachine`. */
  type StateMachine as Machine,
} from '../../state-machine/state-machine.js';
export type { MachineLimits } from '../options.js';

export interface MachineOptions<
  State,
  Command,
  Result,
  Block = readonly Command[],
  Data = State,
> extends current.StateMachineOptions<State, Command, Result, Block, Data> {
  readonly limits?: Limits;
}

/** @deprecated Use `stateMachine` of `rxraft/state-machine`. */
export function machine<State, Command, Result, Block = readonly Command[], Data = State>(
  options: MachineOptions<State, Command, Result, Block, Data>,
): current.StateMachine<State, Command, Result, Block, Data> {
  const limits = currentLimits(options.limits);
  return withOldNames(limitNames, () => current.stateMachine({ ...options, limits }));
}
