/** Guards the place where the commands and bytes of a user's program enter the log. */
import { copyIfBytes, copyToDecode, isTrusted } from '../codec/isolation.js';
import { isRecord } from '../codec/realms.js';
import { sizeOfValue, validateValue } from '../codec/values.js';
import { copyCommand, maxCommandDepth } from './copy-command.js';
import type {
  MeasuredBatch,
  PreparedCommand,
  StateMachineOptions,
  StateMachineSettings,
} from './options.js';

const bufferWarning =
  'rxraft: a command has a Buffer. Most codecs give it to the other nodes as a Uint8Array, whose ' +
  'toString and slice differ, so the nodes may reach different states. Dispatch ' +
  'new Uint8Array(buffer) or a text instead. If your codec restores Buffers, there is nothing ' +
  'to do';

const packedWarning =
  'rxraft: pack returns a Buffer, but with most codecs the other nodes unpack a Uint8Array. The ' +
  'bytes in a command may then be a Buffer on the leader only, so the nodes may reach different ' +
  'states. Let pack return new Uint8Array(buffer)';

/**
 * Adds the defaults for commands of plain data, and their copies. `pack` and `unpack` are often
 * those of a codec, which may reuse its buffer or decode in place. So the log has a copy of their
 * bytes. Warns once of a Buffer that only the leader may get as one.
 */
export function withGuardedBatches<State, Command, Result, Batch, Data>(
  options: StateMachineOptions<State, Command, Result, Batch, Data>,
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachineSettings<State, Command, Result, Batch, Data> {
  const { pack, unpack, limits } = settings;
  const sizeOf = options.sizeOf ?? ((command) => sizeOfValue(command, limits.maxCommandBytes));
  const copying = { sizeOf, isDefault: !options.sizeOf, maxBytes: limits.maxCommandBytes };
  let hasWarned = false;
  return {
    ...settings,
    sizeOf,
    pack: (commands, arePlain = false) => {
      if (!arePlain && !options.pack) requirePlain(commands);
      const batch = pack(commands);
      const kept = isTrusted(options.pack) ? batch : copyIfBytes(batch);
      const warning = hasWarned || arePlain ? null : warningOf(commands, batch);
      if (warning !== null) {
        hasWarned = true;
        console.warn(warning);
      }
      return kept;
    },
    unpack: isTrusted(options.unpack) ? unpack : (batch) => unpack(copyToDecode(batch)),
    ...(settings.copyCommands && {
      copy: (command) => (typeof command === 'object' ? copyCommand(command).copy : command),
      prepare: (command) => prepare(command, copying),
    }),
    // A reducer may keep a command in its state, and change it later. The log must not see that.
    ...(options.copyCommands !== false &&
      !options.unpack && { unpackMeasured: (batch) => copyBatch(unpack(batch), copying) }),
  };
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
  if (typeof command !== 'object') return { command, bytes: sizeOf(command) };
  // A user's `sizeOf` runs before the copy, because it may note its result on the command.
  const first = isDefault ? copyCommand(command, maxBytes) : null;
  const bytes = first?.bytes ?? sizeOf(command);
  if (bytes > maxBytes) return { command, bytes };
  // Only `sizeOf` refuses a command, so one that the first pass has given up still needs its copy.
  const isCopied = first !== null && first.copy !== command;
  const { copy, isComplete, isPlain } = isCopied ? first : copyCommand(command);
  return { command: copy, bytes, endsBatch: !isComplete, isPlain };
}

function copyBatch<Command>(
  batch: readonly Command[],
  { isDefault, maxBytes }: Copying<Command>,
): MeasuredBatch<Command> {
  const commands = [...batch];
  let isMeasured = isDefault;
  let total = 0;
  commands.forEach((command, at) => {
    const copied = typeof command === 'object' ? copyCommand(command) : null;
    if (copied !== null) commands[at] = copied.copy;
    const bytes = copied?.bytes ?? Infinity;
    isMeasured &&= bytes <= maxBytes;
    total += bytes;
  });
  return { commands, bytes: isMeasured ? total : undefined };
}

function requirePlain(commands: readonly unknown[]): void {
  const fault = validateValue(commands, 1 + maxCommandDepth);
  if (fault === null) return;
  throw new TypeError(
    `the command is not a plain value: ${fault}. Use the options pack and unpack`,
  );
}

function warningOf(commands: readonly unknown[], batch: unknown): string | null {
  // Each node unpacks a text or a Uint8Array alike.
  if (typeof batch === 'string') return null;
  if (!ArrayBuffer.isView(batch)) {
    return commands.some((command) => hasBytes(command, isBuffer)) ? bufferWarning : null;
  }
  // Decoders such as msgpackr return bytes of the class that they get.
  const mayDiffer = isBuffer(batch) && commands.some((command) => hasBytes(command, () => true));
  return mayDiffer ? packedWarning : null;
}

/** Ends the search in a command that is circular, or shares its parts. */
const maxObjects = 2000;

/** Searches arrays and plain objects. Never throws. */
function hasBytes(command: unknown, matches: (bytes: ArrayBufferView) => boolean): boolean {
  let left = maxObjects;
  const search = (value: unknown): boolean => {
    if (typeof value !== 'object' || value === null) return false;
    if (ArrayBuffer.isView(value)) return matches(value);
    left -= 1;
    if (left < 0) return false;
    if (Array.isArray(value)) return value.some(search);
    return isRecord(value) && Object.values(value).some(search);
  };
  try {
    return search(command);
  } catch {
    return false;
  }
}

function isBuffer(bytes: ArrayBufferView): boolean {
  return 'readUInt8' in bytes;
}
