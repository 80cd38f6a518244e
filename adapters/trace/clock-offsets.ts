/** Aligns the recordings of machines whose clocks differ, by their messages. */
import type { NodeId } from '../../lib/position.js';
import type { RecordedTurn } from './recorder.js';
import { textOfMessage } from './turn-text.js';

export interface NodeTurn {
  readonly id: NodeId;
  readonly turn: RecordedTurn;
}

interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly delayMs: number;
}

/**
 * The fewest milliseconds to add to the times of each node, so that no message arrives before it
 * was sent. If clocks drift, no offsets fit exactly: then messages may arrive a little earlier.
 */
export function clockOffsets(turns: readonly NodeTurn[]): ReadonlyMap<NodeId, number> {
  const links = shortestDelays(turns);
  for (let toleranceMs = 1; ; toleranceMs *= 2) {
    const offsets = fittingOffsets(links, toleranceMs);
    if (offsets !== null) return offsets;
  }
}

function fittingOffsets(links: readonly Link[], toleranceMs: number): Map<NodeId, number> | null {
  const offsets = new Map<NodeId, number>();
  for (let pass = 0; pass <= links.length; pass += 1) {
    let isChanged = false;
    for (const { from, to, delayMs } of links) {
      const needed = (offsets.get(from) ?? 0) - delayMs;
      if (!(needed > (offsets.get(to) ?? 0) + toleranceMs)) continue;
      offsets.set(to, needed);
      isChanged = true;
    }
    if (!isChanged) return offsets;
  }
  return null;
}

/** Uses only AppendEntries and their replies: their rounds tell them apart. */
function shortestDelays(turns: readonly NodeTurn[]): Link[] {
  const firstSent = new Map<string, number>();
  for (const { id, turn } of turns) {
    for (const [, text = ''] of turn.did?.matchAll(/send (appendEntries[^,]*) to /g) ?? []) {
      if (!firstSent.has(`${id} ${text}`)) firstSent.set(`${id} ${text}`, turn.at);
    }
  }
  const links = new Map<string, Link>();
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
