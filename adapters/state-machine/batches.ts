/** Guards the place where the commands and bytes of a user's program enter the log. */
import { copyIfBytes, copyToDecode, isTrusted } from '../codec/isolation.js';
import { isRecord } from '../codec/realms.js';
import type { StateMachineOptions, StateMachineSettings } from './options.js';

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
 * `pack` and `unpack` are often those of a codec, which may reuse its buffer or decode in place. So
 * the log has a copy of their bytes. Warns once of a Buffer that only the leader may get as one.
 */
export function withGuardedBatches<State, Command, Result, Batch, Data>(
  options: Pick<StateMachineOptions<State, Command, Result, Batch, Data>, 'pack' | 'unpack'>,
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachineSettings<State, Command, Result, Batch, Data> {
  const { pack, unpack } = settings;
  let hasWarned = false;
  return {
    ...settings,
    pack: (commands) => {
      const batch = pack(commands);
      const kept = isTrusted(options.pack) ? batch : copyIfBytes(batch);
      const warning = hasWarned ? null : warningOf(commands, batch);
      if (warning !== null) {
        hasWarned = true;
        console.warn(warning);
      }
      return kept;
    },
    unpack: isTrusted(options.unpack) ? unpack : (batch) => unpack(copyToDecode(batch)),
  };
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
