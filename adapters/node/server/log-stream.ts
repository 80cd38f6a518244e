/** Reads a whole log in bounded memory. */
import type { LogEntries, PositionedEntry } from '../../../lib/index.js';
import { lastIndex, positionedEntries } from '../../../lib/index.js';
import { ensure } from '../../../lib/internal.js';
import type { Codec } from '../../codec/index.js';
import type { CommandReader } from '../../storage/internal.js';

const stepBytes = 1 << 20;

/** Recovers the length of each command in its place. */
export const lengthsOnly: Codec<number> = {
  encode: (length) => new Uint8Array(length),
  decode: (bytes) => bytes.length,
};

/** Yields the entries of a log that was recovered with `lengthsOnly`. Throws a StoreError. */
export async function* streamEntries(
  log: LogEntries<number>,
  reader: Pick<CommandReader, 'read'>,
): AsyncGenerator<PositionedEntry<Uint8Array>> {
  let { prevPosition } = log;
  let bytes = 0;
  const step: PositionedEntry<number>[] = [];
  for (const next of positionedEntries(log)) {
    step.push(next);
    if (next.entry.type === 'command') bytes += next.entry.command;
    if (bytes < stepBytes && next.position.index < lastIndex(log)) continue;
    const commands = await reader.read({ ...log, prevPosition, length: step.length });
    for (const { position, entry } of step.splice(0)) {
      if (entry.type === 'command') {
        const command = commands.get(position.index);
        ensure(command !== undefined, () => `the log has lost entry ${position.index}`);
        yield { position, entry: { type: 'command', command } };
      } else yield { position, entry };
    }
    prevPosition = next.position;
    bytes = 0;
  }
}
