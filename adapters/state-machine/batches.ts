/** Guards the place where the commands and bytes of a user's program enter the log. */
import { copyIfBytes, isTrusted } from '../codec/isolation.js';
import type { StateMachineOptions, StateMachineSettings } from './options.js';

const hasBuffer =
  'rxraft: a command has a Buffer. Most codecs give it to the other nodes as a Uint8Array, whose ' +
  'toString and slice differ, so the nodes may reach different states. Dispatch ' +
  'new Uint8Array(buffer) or a text instead. If your codec restores Buffers, there is nothing ' +
  'to do';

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
      // Each node unpacks a text or a Uint8Array alike.
      const isAlike = typeof batch === 'string' || (ArrayBuffer.isView(batch) && !isBuffer(batch));
      const kept = isTrusted(options.pack) ? batch : copyIfBytes(batch);
      if (!hasWarned && !isAlike && findBuffer(commands, maxDepth) === 'found') {
        hasWarned = true;
        console.warn(hasBuffer);
      }
      return kept;
    },
    unpack: isTrusted(options.unpack) ? unpack : (batch) => unpack(copyIfBytes(batch)),
  };
}

const maxDepth = 64;

/** The search ends at a circular value, or at a getter that throws. */
function findBuffer(value: unknown, depth: number): 'found' | 'ended' | null {
  if (typeof value !== 'object' || value === null) return null;
  if (ArrayBuffer.isView(value)) return isBuffer(value) ? 'found' : null;
  if (depth === 0) return 'ended';
  try {
    for (const item of Array.isArray(value) ? value : Object.values(value)) {
      const outcome = findBuffer(item, depth - 1);
      if (outcome !== null) return outcome;
    }
    return null;
  } catch {
    return 'ended';
  }
}

function isBuffer(bytes: ArrayBufferView): boolean {
  return 'readUInt8' in bytes;
}
