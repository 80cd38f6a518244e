/** Says once for whom a node waits before it can take part in an election. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { map } from 'rxjs';
import type { ClockAction, Waiting } from '../../lib/action.js';
import { stripControlChars } from '../codec/text.js';

function describeWaiting({ id, reason, nodes }: Waiting): string {
  const waits = `${id} waits for ${nodes.join(' and ')}`;
  switch (reason) {
    case 'founding':
      return `${waits}: a new cluster begins when all its voters run`;
    case 'copy':
      return `${waits}: its storage was copied or moved, so all voters must answer`;
    case 'notAdded':
      return `${id} has no initialVoters, so it waits until a leader adds it as a learner`;
    case 'joining':
      return (
        `${id} waits for a leader among the other nodes, and votes when it has their data. ` +
        'If a majority of the voters has lost its data, see seedStore'
      );
  }
}

/** Removes `waiting` from the actions, so that a clock behind it does not warn again. */
export function warnOfWaiting(warn: (text: string) => void): MonoTypeOperatorFunction<ClockAction> {
  const said = new Set<Waiting['reason']>();
  return map((action) => {
    if (action.waiting === undefined) return action;
    const { waiting, ...rest } = action;
    try {
      if (!said.has(waiting.reason)) warn(stripControlChars(describeWaiting(waiting)));
    } catch {
      // A handler of warnings must not end the node.
    }
    said.add(waiting.reason);
    return rest;
  });
}
