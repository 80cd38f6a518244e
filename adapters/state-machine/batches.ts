/**
 * Guards the place where the commands of a user's program enter the log, so that the reducer of
 * each node gets the same command.
 */
import type { LogEntries } from '../../lib/entries.js';
import { positionedEntries } from '../../lib/entries.js';
import type { Term } from '../../lib/position.js';
import {
  copyIfBytes,
  copyToDecode,
  decodeApart,
  encodeApart,
  isTrusted,
  isTrustedCodec,
} from '../codec/isolation.js';
import { faultOfCommand, tooLarge } from '../codec/plain-command.js';
import type { NewBatch } from '../codec/round-trip.js';
import {
  changeOfBatch,
  changeOfCommands,
  noteNewBatch,
  nothingLost,
  requireSameBatch,
  sameKinds,
} from '../codec/round-trip.js';
import type { Codec } from '../codec/values.js';
import { sizeOfValue } from '../codec/values.js';
import { errorMessage, NotApplied } from '../errors.js';
import { asDecoded, copyCommand, copyPacked, maxCommandDepth } from './copy-command.js';
import type {
  MeasuredBatch,
  PreparedCommand,
  StateMachineOptions,
  StateMachineSettings,
} from './options.js';

/**
 * Adds the defaults for commands of plain data, and their copies. `prepare` and `pack` throw a
 * NotApplied for a command that would arrive changed. Each call of `unpack` gives new copies.
 */
export function withGuardedBatches<State, Command, Result, Batch, Data>(
  options: StateMachineOptions<State, Command, Result, Batch, Data>,
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachineSettings<State, Command, Result, Batch, Data> {
  const { limits, copyCommands } = settings;
  const sizeOf = options.sizeOf ?? ((command) => sizeOfValue(command, limits.maxCommandBytes));
  const copying = { sizeOf, isDefault: !options.sizeOf, maxBytes: limits.maxCommandBytes };
  const unpackMeasured = (batch: Batch): MeasuredBatch<Command> =>
    copyBatch(settings.unpack(batch), copying);
  const unpack = options.unpack
    ? unpackingApart(options.unpack)
    : (batch: Batch) => unpackMeasured(batch).commands;
  const packer = new Packer(options.pack, unpack, {
    isOfRxraft: isTrusted(options.pack) && isTrusted(options.unpack),
    hasTrailer: settings.trailerBytes > 0,
  });
  return {
    ...settings,
    sizeOf,
    pack: (commands, arePlain = false) => packer.pack(commands, arePlain),
    unpack,
    onStore: ({ commands }) => packer.onStore(commands as Codec<Batch> | undefined),
    onRecovered: (entries, triedAfter) => packer.onRecovered(entries, triedAfter),
    ...(copyCommands && {
      copy: copyOf,
      prepare: (command) => prepare(command, copying),
    }),
    ...(!options.pack && { prepare: (command) => preparePlain(command, copying), unpackMeasured }),
  };
}

/** `unpack` may decode in place, and a reducer may change its command. The log must see neither. */
function unpackingApart<Batch, Commands>(
  unpack: (batch: Batch) => Commands,
): (batch: Batch) => Commands {
  if (isTrusted(unpack)) return unpack;
  const isBytes = (batch: Batch): boolean =>
    ArrayBuffer.isView(batch) || batch instanceof ArrayBuffer;
  return (batch) => unpack(isBytes(batch) ? copyToDecode(batch) : copyOf(batch));
}

function copyOf<T>(value: T): T {
  return typeof value === 'object' ? copyCommand(value, Infinity, false).copy : value;
}

/** Makes the batch that the log keeps. It is what the other nodes will decode. */
class Packer<Command, Batch> {
  /** The codec of the store, unless it is one of rxraft. */
  private stored: Codec<Batch> | undefined;
  private note: NewBatch;

  constructor(
    private readonly ownPack: ((commands: readonly Command[]) => Batch) | undefined,
    private readonly unpack: (batch: Batch) => readonly Command[],
    private readonly traits: { readonly isOfRxraft: boolean; readonly hasTrailer: boolean },
  ) {
    this.note = { unpack, isPlain: true, checkedBy: [], verify: requireSameBatch };
  }

  onStore(codec: Codec<Batch> | undefined): void {
    if (codec === undefined || isTrustedCodec(codec)) return;
    this.stored = codec;
    this.note = { ...this.note, isPlain: !this.ownPack, checkedBy: [codec] };
  }

  /**
   * A leader may have stored a batch, and then ended because the network's codec changes it. So
   * tried batches count as new. Older ones must reach other nodes as they always did.
   */
  onRecovered(entries: LogEntries<Batch>, triedAfter: Term): void {
    for (const { position, entry } of positionedEntries(entries)) {
      if (entry.type !== 'command' || position.term <= triedAfter) continue;
      noteNewBatch(entry.command, this.note);
    }
  }

  /** Throws what the user's `pack` throws, or a NotApplied. */
  pack(commands: readonly Command[], arePlain: boolean): Batch {
    const { ownPack, stored, traits } = this;
    let batch = ownPack ? ownPack(commands) : (commands as Batch);
    // `pack` may reuse its buffer.
    if (ownPack && !isTrusted(ownPack)) batch = stored ? copyIfBytes(batch) : copyPacked(batch);
    if (stored || (ownPack && !(arePlain && traits.isOfRxraft))) {
      batch = this.checked(commands, batch);
    }
    noteNewBatch(batch, this.note);
    return batch;
  }

  private checked(commands: readonly Command[], packed: Batch): Batch {
    const { ownPack, stored, unpack } = this;
    const names = [ownPack && 'pack and unpack', stored && "the store's codec of commands"];
    const codecs = names.filter(Boolean).join(', or ');
    const spare = this.traits.hasTrailer && commands.length > 0 ? 1 : 0;
    const rules = ownPack ? nothingLost : sameKinds;
    let change: string | null;
    try {
      // A codec with a schema puts the keys into its own order. The leader takes that order too.
      const batch = stored ? roundTrip(stored, packed) : packed;
      change = changeOfCommands(commands, [...unpack(batch)], rules, spare);
      if (change === null && stored && changeOfBatch(packed, batch, unpack) !== null) {
        change = changeOfBatch(batch, roundTrip(stored, batch), unpack);
      }
      if (change === null) return batch;
    } catch (cause) {
      const text = `the command does not come back from ${codecs}: ${errorMessage(cause)}`;
      throw new NotApplied(text, { cause });
    }
    throw new NotApplied(`${change}. Send a value that comes back as it is, or change ${codecs}`);
  }
}

function roundTrip<T>(codec: Codec<T>, value: T): T {
  return decodeApart(codec, encodeApart(codec, value));
}

interface Copying<Command> {
  readonly sizeOf: (command: Command) => number;
  /** `sizeOf` is `sizeOfValue`, so `copyCommand` may know its result. */
  readonly isDefault: boolean;
  readonly maxBytes: number;
}

function prepare<Command>(
  command: Command,
  { sizeOf, isDefault, maxBytes }: Copying<Command>,
): PreparedCommand<Command> {
  // A user's `sizeOf` runs before the copy, because it may note its result on the command.
  const first = isDefault && typeof command === 'object' ? copyCommand(command, maxBytes) : null;
  const bytes = first?.bytes ?? sizeOf(command);
  if (bytes > maxBytes) return { command, bytes };
  // Only `sizeOf` refuses a command, so one that the first pass has given up still needs its copy.
  const isCopied = first !== null && first.copy !== command;
  const { copy, isComplete, isPlain } = isCopied ? first : copyCommand(command);
  return { command: copy, bytes, endsBatch: !isComplete, isPlain };
}

/** For the default `pack`: the command as `valueCodec` decodes it. Throws a NotApplied. */
function preparePlain<Command>(
  given: Command,
  copying: Copying<Command>,
): PreparedCommand<Command> {
  const prepared = prepare(given, copying);
  if (prepared.isPlain === true) return prepared;
  const { command, bytes } = prepared;
  const { maxBytes } = copying;
  // `sizeOf` counts no header for a text that is the whole command.
  const fault = faultOfCommand(command, maxCommandDepth, maxBytes + 1);
  if (fault !== null && fault !== tooLarge) throw new NotApplied(fault);
  if (bytes > maxBytes) return prepared;
  if (fault === tooLarge) return { command, bytes: sizeOfValue(command, maxBytes) };
  return { command: asDecoded(command), bytes, isPlain: true };
}

function copyBatch<Command>(
  batch: readonly Command[],
  { isDefault, maxBytes }: Copying<Command>,
): MeasuredBatch<Command> {
  const commands = [...batch];
  let isMeasured = isDefault;
  let total = 0;
  commands.forEach((command, at) => {
    const copied = typeof command === 'object' ? copyCommand(command, Infinity, false) : null;
    if (copied !== null) commands[at] = copied.copy;
    const bytes = copied?.bytes ?? Infinity;
    isMeasured &&= bytes <= maxBytes;
    total += bytes;
  });
  return { commands, bytes: isMeasured ? total : undefined };
}
