/** The codecs that nodes, clients and observers of a reducer share. */
import { isolated } from '../codec/isolation.js';
import type { Codec } from '../codec/values.js';
import { valueCodec } from '../codec/values.js';

/** Bytes for what is replicated. The default of each is `valueCodec()`, for plain values. */
export interface ReplicaCodecs<Command, Result> {
  readonly commands: Codec<Command>;
  readonly results: Codec<Result>;
  /**
   * Only reads an old snapshot that was written with this codec. `decode` must return a plain
   * value, as `initialState` is.
   */
  readonly states?: Codec<unknown>;
}

export function codecsOf<Command, Result>(
  codecs: Partial<ReplicaCodecs<Command, Result>> = {},
): ReplicaCodecs<Command, Result> {
  const all = { commands: valueCodec<Command>(), results: valueCodec<Result>(), ...codecs };
  return { ...all, commands: isolated(all.commands), results: isolated(all.results) };
}
