/** Translates options of the first release. */
import { ConfigError } from '../../lib/config.js';
import type { Codec } from '../codec/values.js';
import type { ReplicaCodecs } from '../reducer/codecs.js';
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

/** Calls `create`. Its errors for invalid options get the old names, which are the keys. */
export function withOldNames<T>(names: Readonly<Record<string, string>>, create: () => T): T {
  const oldNames = new Map(Object.entries(names).map(([old, now]) => [now, old]));
  const translated = (text: string): string =>
    text.replace(/\w+/g, (word) => oldNames.get(word) ?? word);
  try {
    return create();
  } catch (error) {
    if (error instanceof RangeError)
      throw new RangeError(translated(error.message), { cause: error });
    if (!(error instanceof ConfigError)) throw error;
    const hint = error.message.slice(`${error.field}: `.length);
    throw new ConfigError(translated(error.field), translated(hint));
  }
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

export const limitNames = {
  blockBytes: 'maxBatchBytes',
  blockCommands: 'maxBatchCommands',
  commandBytes: 'maxCommandBytes',
  waiters: 'maxPending',
  waitingBytes: 'maxPendingBytes',
} as const;

export function currentLimits(limits: Limits = {}): Partial<StateMachineLimits> {
  return renamed(limits, limitNames);
}

export interface Codecs<State, Command, Result> extends Partial<ReplicaCodecs<Command, Result>> {
  /** For snapshots and observers. Default: the state is a plain value. */
  readonly states?: Codec<State>;
}
