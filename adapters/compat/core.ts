/** `rxraft`: all of `lib/index.ts`, and the names that it had in the first release. */
import type { Limits } from '../../lib/index.js';
import * as current from '../../lib/index.js';
import type { FirstAdapters } from '../../lib/loop.js';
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

/**
 * The operators `clock`, `storage`, `network` and `stateMachine`. Each turns its actions into
 * inputs, and completes when its actions complete. The last one is named `machine` in a program
 * that imports `machine`, `clock` or `message-codec` from `rxraft/adapters/`.
 */
export type Adapters<C = unknown, S = unknown> = 'first' extends keyof Releases
  ? FirstAdapters<C, S>
  : current.Adapters<C, S>;

/** @deprecated Use `AdapterName`. */
export type Device = keyof FirstAdapters<unknown, unknown>;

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
