/** Aligns the recordings of machines whose clocks differ, by their messages. */
import type { NodeId } from '../../lib/position.js';
import type { RecordedTurn } from './recorder.js';
import { textOfMessage } from './recorder.js';

export interface NodeTurn {
  readonly id: NodeId;
  readonly turn: RecordedTurn;
}

/**
 * The fewest milliseconds to add to the times of each node, so that no message arrives before it
 * was sent. Empty if there are none that fit, because a clock was set during the recording.
 */
export function clockOffsets(turns: readonly NodeTurn[]): ReadonlyMap<NodeId, number> {
  const links = shortestDelays(turns);
  const offsets = new Map<NodeId, number>();
  for (let pass = 0; pass <= links.length; pass += 1) {
    let isChanged = false;
    for (const { from, to, delayMs } of links) {
      const needed = (offsets.get(from) ?? 0) - delayMs;
      // Times are whole milliseconds.
      if (needed <= (offsets.get(to) ?? 0) + 1) continue;
      offsets.set(to, needed);
      isChanged = true;
    }
    if (!isChanged) return offsets;
  }
  return new Map();
}

/** Uses only AppendEntries and their replies: their rounds tell them apart. */
function shortestDelays(turns: readonly NodeTurn[]) {
  const firstSent = new Map<string, number>();
  for (const { id, turn } of turns) {
    for (const [, text = ''] of turn.did?.matchAll(/send (appendEntries[^,]*) to /g) ?? []) {
      if (!firstSent.has(`${id} ${text}`)) firstSent.set(`${id} ${text}`, turn.at);
    }
  }
  const links = new Map<string, { from: NodeId; to: NodeId; delayMs: number }>();
  for (const { id: to, turn } of turns) {
    for (const input of turn.inputs) {
      if (input.type !== 'received') continue;
      const { from } = input.message;
      const delayMs =
        turn.at - (firstSent.get(`${from} ${textOfMessage(input.message)}`) ?? -Infinity);
      const link = `${from} ${to}`;
      if (delayMs < (links.get(link)?.delayMs ?? Infinity)) links.set(link, { from, to, delayMs });
    }
  }
  return [...links.values()];
}
