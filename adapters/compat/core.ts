/** `rxraft`: all of `lib/index.ts`, and the names that it had in the first release. */
import type { Observable, OperatorFunction } from 'rxjs';
import type { Action, Input, Limits } from '../../lib/index.js';
import * as current from '../../lib/index.js';
import type { Releases } from '../../lib/releases.js';

export * from '../../lib/index.js';
export {
  /** @deprecated Use `validateConfig`. */
  validateConfig as faultOf,
  /** @deprecated Use `validateNodeId`. */
  validateNodeId as faultOfNodeId,
  /** @deprecated Use `StateMachineAction`. */
  type StateMachineAction as MachineAction,
  /** @deprecated Use `StateMachineInput`. */
  type StateMachineInput as MachineInput,
} from '../../lib/index.js';

interface Devices<C, S> extends Omit<current.Adapters<C, S>, 'stateMachine'> {
  /** @deprecated Use `stateMachine`. */
  readonly machine: current.Adapters<C, S>['stateMachine'];
}

/**
 * The operators `clock`, `storage`, `network` and `stateMachine`. Each turns its actions into
 * inputs, and completes when its actions complete. The last one is named `machine` in a program
 * that imports `machine`, `clock` or `message-codec` from `rxraft/adapters/`.
 */
export type Adapters<C = unknown, S = unknown> = 'first' extends keyof Releases
  ? Devices<C, S>
  : current.Adapters<C, S>;

/** @deprecated Use `AdapterName`. */
export type Device = keyof Devices<unknown, unknown>;

type Names = typeof current.adapterOf;
type DeviceNames = { [T in keyof Names]: Names[T] extends 'stateMachine' ? 'machine' : Names[T] };

/** @deprecated Use `adapterOf`. */
export const deviceOf = Object.fromEntries(
  Object.entries(current.adapterOf).map(([type, name]) => [
    type,
    name === 'stateMachine' ? 'machine' : name,
  ]),
) as DeviceNames;

// The old name is not enumerable: in a copy, it would override a change of the new one.
export const defaultLimits = Object.freeze(
  Object.defineProperty({ ...current.defaultLimits }, 'heartbeatsAlone', {
    value: current.defaultLimits.maxHeartbeatsWithoutQuorum,
  }),
) as Required<Limits>;

/**
 * Connects the core with its adapters, and emits all actions of the core. An error of the core or
 * of an adapter ends the loop. Unsubscribing stops the node at once, as a crash does.
 *
 *     const { recovered, storage } = store;
 *     loop(raft({ id, initialVoters, ...recovered }), { clock, storage, network, stateMachine })
 *
 * A store serves one subscription: use `shareNode` for several subscribers, and `usingStore` to
 * start again. A TypeError names an adapter that is not an operator.
 */
export function loop<C, S>(
  core: OperatorFunction<Input<C, S>, Action<C, S>>,
  adapters: current.Adapters<C, S> | Devices<C, S>,
): Observable<Action<C, S>> {
  if ('stateMachine' in adapters) return current.loop(core, adapters);
  const { clock, storage, network, machine } = adapters;
  return current.loop(core, { clock, storage, network, stateMachine: machine });
}
