/** Translates options of the first release. */
import type { Codec } from '../codec/values.js';
import type { ReplicaCodecs } from '../replica/application.js';
import type { RpcClientOptions } from '../rpc/client.js';
import type { StateMachineLimits } from '../state-machine/options.js';

/** A copy with today's names. `names` has them by the old ones. */
export function renamed<T extends object>(
  options: T,
  names: { readonly [Old in keyof T]?: keyof T },
): T {
  const entries = Object.entries(options) as [keyof T, unknown][];
  return Object.fromEntries(entries.map(([name, value]) => [names[name] ?? name, value])) as T;
}

export interface Reconnecting {
  readonly reconnectMs?: { readonly minimum: number; readonly maximum: number };
}

export interface CallerOptions extends RpcClientOptions, Reconnecting {
  readonly maxUnderway?: number;
}

export const callerNames = { reconnectMs: 'reconnectDelayMs', maxUnderway: 'maxPending' } as const;

export interface MachineLimits {
  readonly blockBytes: number;
  readonly blockCommands: number;
  readonly commandBytes: number;
  readonly waiters: number;
  readonly waitingBytes: number;
}

export type Limits = Partial<MachineLimits & StateMachineLimits>;

export function currentLimits(limits: Limits = {}): Partial<StateMachineLimits> {
  return renamed(limits, {
    blockBytes: 'maxBatchBytes',
    blockCommands: 'maxBatchCommands',
    commandBytes: 'maxCommandBytes',
    waiters: 'maxPending',
    waitingBytes: 'maxPendingBytes',
  });
}

export interface Codecs<State, Command, Result> extends Partial<ReplicaCodecs<Command, Result>> {
  /** Only reads a snapshot of the first release. New snapshots need a state of plain values. */
  readonly states?: Codec<State>;
}
