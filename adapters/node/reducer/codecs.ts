/** The codecs that nodes, clients and observers of a reducer share. */
import {
  changeOfCommand,
  encodeForCopy,
  faultOfCommand,
  isolated,
  keepTemporary,
  limitsOfValueCodec,
  nothingLost,
  tooLarge,
} from '../../codec/internal.js';
import type { Codec } from '../../codec/index.js';
import { byteCodec, textCodec, valueCodec } from '../../codec/index.js';
import { errorMessage, NotApplied } from '../../errors.js';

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

/** Takes `commands` of `codecsOf`. Throws NotApplied if the command would arrive changed. */
export function encodeCommand<Command>(codec: Codec<Command>, command: Command): Uint8Array {
  let fault: string;
  try {
    const outcome = bytesOrFault(codec, command);
    if (typeof outcome !== 'string') return outcome;
    fault = outcome;
  } catch (cause) {
    throw new NotApplied(`the command can't be encoded: ${errorMessage(cause)}`, { cause });
  }
  throw new NotApplied(fault);
}

function bytesOrFault<Command>(codec: Codec<Command>, command: Command): Uint8Array | string {
  const limits = limitsOfValueCodec(codec);
  if (limits !== undefined) {
    const fault = faultOfCommand(command, limits.depth, limits.bytes);
    if (fault === tooLarge) throw new TypeError(`the value is larger than ${limits.bytes} bytes`);
    return fault ?? keepTemporary(encodeForCopy(codec, command));
  }
  const encoded = codec.encode(command);
  if (!ArrayBuffer.isView(encoded)) throw new TypeError('encode must return a Uint8Array');
  // The request may wait, and a codec may return bytes that the caller changes meanwhile.
  const bytes = new Uint8Array(encoded);
  if ((codec as object) === byteCodec || (codec as object) === textCodec) return bytes;
  const change = changeOfCommand(command, codec.decode(bytes), nothingLost);
  if (change === null) return bytes;
  return `${change}. Send a value that comes back as it is, or change codecs.commands`;
}
