/** What can happen at a node. */
import type { Input, NodeId } from '../../../lib/index.js';
import type { StartMessage } from './empty-disk.js';

/** The letters of bounds and diagrams. A bound counts all of them except `w`, `m` and `d`. */
export type Mark =
  | 'w' // The oldest pending write becomes durable.
  | 'm' // The minimum election timeout elapses.
  | 't' // The timer fires: an election timeout, or a leader's heartbeat.
  | 'x' // The node crashes, loses its pending writes, and restarts.
  | 'j' // The next two inputs are joined in one turn.
  | 'p' // A client proposes a command.
  | 'r' // A client reads.
  | 'c' // A client proposes the scenario's change of members.
  | 'u' // A client proposes other voters without a joint consensus, which a node must refuse.
  | 'h' // A client asks the node to hand the leadership over.
  | 's' // The node takes a snapshot.
  | 'e' // The node restarts with an empty disk.
  | 'n' // The same, without `initialVoters`.
  | 'k' // An operator keeps a copy of the disk.
  | 'o' // The node restarts on that older copy, or else on a copy of its current disk.
  | 'z' // The process ends. It ignores all events until it restarts.
  | 'd'; // A node with start rules decides on the answers to its start.

export interface Envelope {
  readonly type: 'envelope';
  readonly to: NodeId;
  readonly input: Input<string, string> | StartMessage;
}

/** The event of `r`. The read must see the index `after`, which some node has applied before. */
export interface Read {
  readonly type: 'read';
  readonly after: number;
}

export type Event = Exclude<Mark, 'r'> | Read | Envelope;

export function markOf(event: Event): Mark | null {
  if (typeof event === 'string') return event;
  return event.type === 'read' ? 'r' : null;
}
